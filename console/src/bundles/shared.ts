/** The modules that a bundle shares with another bundle or with the first download. Every bundle imports all of them, because
 * esbuild otherwise writes a separate file for each combination of bundles, and each file costs a request. */
import "../base/download";
import "../forms/accounts";
import "../forms/bulk";
import "../forms/bulk_dialog";
import "../forms/invite";
import "../forms/pem";
import "../forms/rule";
import "../forms/subnet_enable";
import "../guides/add_menu";
import "../guides/checklist";
import "../guides/host";
import "../pages/access";
import "../parts/facts";
import "../parts/host_names";
import "../parts/labels";
import "../parts/load";
import "../parts/long_list";
import "../parts/open_sessions";
import "../parts/services";
import "../parts/timeline";
import "../why/last_refusal";
import "../why/listed_access";
