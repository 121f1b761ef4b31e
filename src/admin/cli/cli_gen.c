/* The files that `rap completion` generates from the command table. */
#include "admin/cli/cli_features.h"
#include "admin/cli/cli_yaml.h"
#include "admin/cli/help/help.h"
#include "wire/nouns/role.h"

static void print_roles(FILE *out)
{
    for (const struct role_kind *k = role_kinds; k->name != NULL; k++) {
        if (role_desktop_kind(blob_str(k->name)) == NULL) {
            fprintf(out, "%s%s", k == role_kinds ? "" : " ", k->name);
        }
    }
}

/* --- every option of a command, for the generators --- */

static const struct cli_opt *any_opt(const struct cli_cmd *cmd, size_t i)
{
    for (size_t k = 0; cmd->opts[k].name != NULL; k++) {
        if (i-- == 0) {
            return &cmd->opts[k];
        }
    }
    for (size_t k = 0; cli_flag_opt(cmd->flags, k) != NULL; k++) {
        if (i-- == 0) {
            return cli_flag_opt(cmd->flags, k);
        }
    }
    for (const struct cli_opt *o = cli_common; o->name != NULL; o++) {
        if (cli_option_needs(NULL, o) == 0 && i-- == 0) {
            return o;
        }
    }
    return NULL;
}

static bool first_of_noun(const struct cli_cmd *all, const struct cli_cmd *cmd)
{
    return cmd == all || strcmp(cmd[-1].noun, cmd->noun) != 0;
}

static int first_word_len(const char *verb)
{
    return (int)strcspn(verb, " ");
}

/* False if an earlier command starts with the same two words, as `node role list` does for `node role add`. */
static bool first_of_verb(const struct cli_cmd *all, const struct cli_cmd *cmd)
{
    for (const struct cli_cmd *other = all; other < cmd; other++) {
        if (strcmp(other->noun, cmd->noun) == 0 &&
            strncmp(other->verb, cmd->verb, (size_t)first_word_len(cmd->verb) + 1) == 0) {
            return false;
        }
    }
    return true;
}

static void put_verb(FILE *out, const struct cli_cmd *all, const struct cli_cmd *cmd)
{
    if (first_of_verb(all, cmd)) {
        fprintf(out, "%s%.*s", first_of_noun(all, cmd) ? "" : " ", first_word_len(cmd->verb),
                cmd->verb);
    }
}

/* For bash and zsh: appends the third word to $cmd where a command has one. */
static void put_third_word(FILE *out, const struct cli_cmd *all, const char *word)
{
    for (const struct cli_cmd *cmd = all; cmd->noun != NULL; cmd++) {
        if (cmd->verb != NULL && strchr(cmd->verb, ' ') != NULL && first_of_verb(all, cmd)) {
            fprintf(out, "    [ \"$cmd\" = '%s %.*s' ] && cmd=\"$cmd %s\"\n", cmd->noun,
                    first_word_len(cmd->verb), cmd->verb, word);
        }
    }
}

static void bash_words(FILE *out, const struct cli_cmd *all)
{
    fputs("    case \"$cmd\" in\n", out);
    for (const struct cli_cmd *cmd = all; cmd->noun != NULL; cmd++) {
        fprintf(out, "    '%s%s%s') opts='", cmd->noun, cmd->verb == NULL ? "" : " ",
                cmd->verb == NULL ? "" : cmd->verb);
        const struct cli_opt *o;
        for (size_t i = 0; (o = any_opt(cmd, i)) != NULL; i++) {
            fprintf(out, "%s--%s", i == 0 ? "" : " ", o->name);
        }
        fputs("' ;;\n", out);
    }
    fputs("    esac\n", out);
}

static void bash_verbs(FILE *out, const struct cli_cmd *all)
{
    fputs("    case \"$noun\" in\n", out);
    for (const struct cli_cmd *cmd = all; cmd->noun != NULL; cmd++) {
        if (cmd->verb == NULL) {
            continue;
        }
        if (first_of_noun(all, cmd)) {
            fprintf(out, "    %s) verbs='", cmd->noun);
        }
        put_verb(out, all, cmd);
        if (cmd[1].noun == NULL || strcmp(cmd[1].noun, cmd->noun) != 0) {
            fputs("' ;;\n", out);
        }
    }
    fputs("    esac\n", out);
}

static void bash_nouns(FILE *out, const struct cli_cmd *all)
{
    for (const struct cli_cmd *cmd = all; cmd->noun != NULL; cmd++) {
        if (first_of_noun(all, cmd)) {
            fprintf(out, "%s%s", cmd == all ? "" : " ", cmd->noun);
        }
    }
}

/* Unless hostcomplete is off, bash splits ACCOUNT@NAME into three words, and replaces only the end that it passes as $2. */
static void bash_values(FILE *out)
{
    /* clang-format off */
    fputs("    if [[ \"$cur\" != -* ]]; then\n"
          "        local words=() word last='' kept=''\n"
          "        for word in \"${COMP_WORDS[@]:1:COMP_CWORD}\"; do\n"
          "            if [[ ${#words[@]} -gt 0 && ( $word == @* || $last == @ ) ]]; then\n"
          "                words[${#words[@]}-1]+=$word\n"
          "            else\n"
          "                words+=(\"$word\")\n"
          "            fi\n"
          "            last=$word\n"
          "        done\n"
          "        word=${words[${#words[@]}-1]}\n"
          "        [[ $word == *@* ]] && kept=${word%\"${2-$cur}\"}\n"
          "        word=${word/\\\\@/@}\n"
          "        verbs=\"$(\"${COMP_WORDS[0]}\" completion values \"${words[@]:0:${#words[@]}-1}\" \"--current=$word\" 2>/dev/null)\"\n"
          "        if [ \"$noun\" = scp ]; then\n"
          "            compopt -o filenames -o nospace 2>/dev/null\n"
          "            mapfile -t COMPREPLY < <(compgen -S : -W \"$verbs\" -- \"$word\"; compgen -f -- \"$word\")\n"
          "        else\n"
          "            COMPREPLY=($(compgen -W \"$verbs\" -- \"$word\"))\n"
          "        fi\n"
          "        COMPREPLY=(\"${COMPREPLY[@]#\"$kept\"}\")\n"
          "        [[ \"$noun\" = scp || -n \"$verbs\" ]] && return\n"
          "    fi\n",
          out);
    /* clang-format on */
}

static void generate_bash(FILE *out, const struct cli_cmd *all)
{
    fputs("# bash completion for rap\n_rap() {\n"
          "    local cur=\"${COMP_WORDS[COMP_CWORD]}\" prev=\"${COMP_WORDS[COMP_CWORD-1]}\"\n"
          "    local noun=\"${COMP_WORDS[1]}\" verbs='' opts='' cmd\n"
          "    case \"$prev\" in\n"
          "    --*-file|--*-dir) COMPREPLY=($(compgen -f -- \"$cur\")); return ;;\n"
          "    -o|--output) COMPREPLY=($(compgen -W 'table json' -- \"$cur\")); return ;;\n"
          "    completion) COMPREPLY=($(compgen -W 'bash zsh fish powershell' -- \"$cur\")); "
          "return ;;\n"
          "    esac\n"
          "    if [ \"$COMP_CWORD\" -eq 1 ]; then\n"
          "        COMPREPLY=($(compgen -W '",
          out);
    bash_nouns(out, all);
    fputs("' -- \"$cur\")); return\n    fi\n", out);
    bash_verbs(out, all);
    fputs("    if [ -n \"$verbs\" ] && [ \"$COMP_CWORD\" -eq 2 ]; then\n"
          "        COMPREPLY=($(compgen -W \"$verbs\" -- \"$cur\")); return\n    fi\n"
          "    cmd=\"$noun\"; [ -n \"$verbs\" ] && cmd=\"$noun ${COMP_WORDS[2]}\"\n",
          out);
    put_third_word(out, all, "${COMP_WORDS[3]}");
    bash_words(out, all);
    bash_values(out);
    fputs("    [ \"$prev\" = --role ] && opts='", out);
    print_roles(out);
    fputs("'\n", out);
    fputs("    COMPREPLY=($(compgen -W \"$opts\" -- \"$cur\"))\n}\ncomplete -F _rap rap\n", out);
}

static void generate_zsh(FILE *out, const struct cli_cmd *all)
{
    fputs("#compdef rap\n_rap() {\n    local -a nouns verbs\n    local cmd\n    nouns=(", out);
    bash_nouns(out, all);
    fputs(")\n    if (( CURRENT == 2 )); then compadd -a nouns; return; fi\n"
          "    cmd=\"$words[2]\"\n    case \"$words[2]\" in\n",
          out);
    for (const struct cli_cmd *cmd = all; cmd->noun != NULL; cmd++) {
        if (cmd->verb == NULL) {
            continue;
        }
        if (first_of_noun(all, cmd)) {
            fprintf(out, "    %s) verbs=(", cmd->noun);
        }
        put_verb(out, all, cmd);
        if (cmd[1].noun == NULL || strcmp(cmd[1].noun, cmd->noun) != 0) {
            fputs(") ;;\n", out);
        }
    }
    fputs("    esac\n    if (( $#verbs )); then\n"
          "        if (( CURRENT == 3 )); then compadd -a verbs; return; fi\n"
          "        cmd=\"$words[2] $words[3]\"\n    fi\n",
          out);
    put_third_word(out, all, "$words[4]");
    fputs("    if [[ \"$words[CURRENT]\" != -* ]]; then\n"
          "        verbs=(${(f)\"$($words[1] completion values ${words[2,CURRENT-1]} "
          "--current=$words[CURRENT] 2>/dev/null)\"})\n"
          "        if [[ \"$cmd\" == scp ]]; then compadd -S : -a verbs; _files; return; fi\n"
          "        if (( $#verbs )); then compadd -a verbs; return; fi\n"
          "    fi\n    case \"$cmd\" in\n",
          out);
    for (const struct cli_cmd *cmd = all; cmd->noun != NULL; cmd++) {
        fprintf(out, "    '%s%s%s') compadd --", cmd->noun, cmd->verb == NULL ? "" : " ",
                cmd->verb == NULL ? "" : cmd->verb);
        const struct cli_opt *o;
        for (size_t i = 0; (o = any_opt(cmd, i)) != NULL; i++) {
            fprintf(out, " --%s", o->name);
        }
        fputs(" ;;\n", out);
    }
    fputs("    esac\n    _files\n}\n"
          "if [ \"$funcstack[1]\" = _rap ]; then _rap \"$@\"; else compdef _rap rap; fi\n",
          out);
}

/* 'text' with quotes made safe for fish. */
static void fish_text(FILE *out, const char *s)
{
    fputc('\'', out);
    for (; *s != '\0'; s++) {
        fputs(*s == '\'' || *s == '\\' ? "\\" : "", out);
        fputc(*s, out);
    }
    fputc('\'', out);
}

static bool takes_file(const char *value)
{
    return strcmp(value, "F") == 0 || strcmp(value, "F|-") == 0 || strcmp(value, "D") == 0 ||
           strcmp(value, "DIR") == 0;
}

static void fish_verb(FILE *out, const struct cli_cmd *all, const struct cli_cmd *cmd)
{
    const char *space = strchr(cmd->verb, ' ');
    const int len = first_word_len(cmd->verb);
    if (first_of_verb(all, cmd)) {
        fprintf(out,
                "complete -c rap -n '__fish_seen_subcommand_from %s; and test "
                "(count (commandline -opc)) -eq 2' -a %.*s%s",
                cmd->noun, len, cmd->verb, space == NULL ? "" : "\n");
    }
    if (space != NULL) {
        fprintf(
            out,
            "complete -c rap -n '__fish_seen_subcommand_from %s; and "
            "__fish_seen_subcommand_from %.*s; and test (count (commandline -opc)) -eq 3' -a %s",
            cmd->noun, len, cmd->verb, space + 1);
    }
    fputs(" -d ", out);
    fish_text(out, cmd->summary);
    fputc('\n', out);
}

static void generate_fish(FILE *out, const struct cli_cmd *all)
{
    static const char values[] = "-a '(rap completion values (commandline -opc)[2..-1] "
                                 "--current=(commandline -ct) 2>/dev/null)'";
    fprintf(out, "complete -c rap -f\ncomplete -c rap %s\n", values);
    fputs("complete -c rap -n '__fish_seen_subcommand_from scp' -F\n", out);
    for (const struct cli_cmd *cmd = all; cmd->noun != NULL; cmd++) {
        if (first_of_noun(all, cmd)) {
            fprintf(out, "complete -c rap -n __fish_use_subcommand -a %s", cmd->noun);
            if (cmd->verb == NULL) {
                fputs(" -d ", out);
                fish_text(out, cmd->summary);
            }
            fputc('\n', out);
        }
        if (cmd->verb != NULL) {
            fish_verb(out, all, cmd);
        }
        const struct cli_opt *o;
        for (size_t i = 0; (o = any_opt(cmd, i)) != NULL; i++) {
            fprintf(out, "complete -c rap -n '__fish_seen_subcommand_from %s", cmd->noun);
            for (const char *word = cmd->verb; word != NULL; word = strchr(word, ' ')) {
                word += *word == ' ';
                fprintf(out, "; and __fish_seen_subcommand_from %.*s", first_word_len(word), word);
            }
            fprintf(out, "' -l %s%s%s -d ", o->name,
                    o->value == NULL       ? ""
                    : takes_file(o->value) ? " -r -F"
                                           : " -r -f ",
                    o->value == NULL || takes_file(o->value) ? "" : values);
            fish_text(out, o->help);
            fputc('\n', out);
        }
    }
}

/* The script must also run in Windows PowerShell 5.1. Where it offers nothing, PowerShell completes file names. */
static void generate_powershell(FILE *out, const struct cli_cmd *all)
{
    fputs("# PowerShell completion for rap\n"
          "Register-ArgumentCompleter -Native -CommandName rap, rap.exe -ScriptBlock {\n"
          "    param($word, $line, $cursor)\n"
          "    $ErrorActionPreference = 'SilentlyContinue'\n"
          "    $options = @{\n",
          out);
    for (const struct cli_cmd *cmd = all; cmd->noun != NULL; cmd++) {
        fprintf(out, "        '%s%s%s' = '", cmd->noun, cmd->verb == NULL ? "" : " ",
                cmd->verb == NULL ? "" : cmd->verb);
        const struct cli_opt *o;
        for (size_t i = 0; (o = any_opt(cmd, i)) != NULL; i++) {
            fprintf(out, "%s--%s", i == 0 ? "" : " ", o->name);
        }
        fputs("'\n", out);
    }
    /* clang-format off */
    fputs("    }\n"
          "    $before = @($line.CommandElements | Where-Object { $_.Extent.EndOffset -lt $cursor } | ForEach-Object {\n"
          "        if ($_ -is [System.Management.Automation.Language.StringConstantExpressionAst]) { $_.Value }\n"
          "        else { $_.Extent.Text }\n"
          "    })\n"
          "    $typed = @($before | Select-Object -Skip 1)\n"
          "    $noun = [string]$before[1]\n"
          "    $command = $noun\n"
          "    if (-not $options.ContainsKey($command)) { $command = $noun + ' ' + $before[2] }\n"
          "    if ($typed.Count -gt 2 -and -not $options.ContainsKey($command)) { $command += ' ' + $before[3] }\n"
          "    if ($before[-1] -match '^--.*-(file|dir)$') { return }\n"
          "    if ($typed.Count -eq 0) {\n"
          "        $choices = $options.Keys | ForEach-Object { $_.Split(' ')[0] }\n"
          "    } elseif ($typed.Count -eq 1 -and $command -ne $noun) {\n"
          "        $choices = $options.Keys | Where-Object { $_.StartsWith($command) } | ForEach-Object { $_.Split(' ')[1] }\n"
          "    } elseif ($before[-1] -ceq '-o' -or $before[-1] -ceq '--output') {\n"
          "        $choices = 'table', 'json'\n"
          "    } elseif ($word.StartsWith('-')) {\n"
          "        $choices = -split $options[$command]\n"
          "    } elseif ($noun -eq 'completion') {\n"
          "        $choices = 'bash', 'zsh', 'fish', 'powershell'\n"
          "    } else {\n"
          "        $choices = & $before[0] completion values @typed \"--current=$word\" 2>$null\n"
          "        if ($noun -eq 'scp') { $choices = $choices | Where-Object { $_ } | ForEach-Object { $_ + ':' } }\n"
          "    }\n"
          "    $choices | Where-Object { $_ -and $_.StartsWith($word, [StringComparison]::OrdinalIgnoreCase) } |\n"
          "        Sort-Object -Unique | ForEach-Object {\n"
          "            [System.Management.Automation.CompletionResult]::new($_, $_, 'ParameterValue', $_)\n"
          "        }\n"
          "    if ($noun -eq 'scp' -and -not $word.StartsWith('-')) {\n"
          "        [System.Management.Automation.CompletionCompleters]::CompleteFilename($word)\n"
          "    }\n"
          "}\n",
          out);
    /* clang-format on */
}

/* Returns the command table without the commands and options that are internal or missing. The caller frees it. */
static struct cli_cmd *available_commands(const struct cli_ops *ops)
{
    size_t count = 0;
    while (cli_commands()[count].noun != NULL) {
        count++;
    }
    struct cli_cmd *all = xcalloc(count + 1, sizeof *all), *next = all;
    for (const struct cli_cmd *cmd = cli_commands(); cmd->noun != NULL; cmd++) {
        if (cli_command_lacks(ops, cmd) != 0 || (cmd->flags & CLI_INTERNAL) != 0) {
            continue;
        }
        *next = *cmd;
        struct cli_opt *offered = cli_opts_new(cli_opts_count(cmd->opts));
        next->opts = offered;
        for (size_t i = 0, kept = 0; cmd->opts[i].name != NULL; i++) {
            if (cli_option_is_offered(cmd, &cmd->opts[i], cli_missing_features(ops))) {
                offered[kept++] = cmd->opts[i];
            }
        }
        next++;
    }
    return all;
}

/* The configuration file as it is installed: every option, none of them set. */
static void generate_config(FILE *out)
{
    const struct cli_cmd *cmd = cli_find("agent", "run");
    fputs("# Configuration of the rap service. Each key is an option of `rap agent run`.\n"
          "# To set a key, remove the # in front of it. `rap agent run --check` validates this "
          "file.\n"
          "# `sudo systemctl reload rap` applies log-format, log-level, overlay and synthetic.\n"
          "# The other keys need a restart.\n",
          out);
    for (size_t i = 0; cmd->opts[i].name != NULL; i++) {
        const struct cli_opt *o = &cmd->opts[i];
        if (!cli_yaml_takes(o)) {
            continue;
        }
        fprintf(out, "\n# %s%s%s\n#%s: %s\n", o->value == NULL ? "" : o->value,
                o->value == NULL ? "" : ": ", o->help, o->name, cli_yaml_example(o));
    }
}

bool cli_generate(const struct cli_ops *ops, const char *name, FILE *out)
{
    static const struct {
        const char *name;
        void (*script)(FILE *out, const struct cli_cmd *all);
        void (*document)(FILE *out);
    } list[] = {
        {"bash", generate_bash, NULL},     {"zsh", generate_zsh, NULL},
        {"fish", generate_fish, NULL},     {"powershell", generate_powershell, NULL},
        {"man", NULL, help_generate_man},  {"markdown", NULL, help_generate_markdown},
        {"config", NULL, generate_config},
    };
    for (size_t i = 0; i < ARRAY_SIZE(list); i++) {
        if (strcmp(name, list[i].name) != 0) {
            continue;
        }
        if (list[i].script != NULL) {
            struct cli_cmd *all = available_commands(ops);
            list[i].script(out, all);
            free(all);
        } else {
            list[i].document(out);
        }
        return true;
    }
    return false;
}

int cli_run_completion(struct cli *c)
{
    if (!cli_generate(c->ops, c->operands[0], c->out)) {
        return cli_usage(c, "run `rap completion` with bash, zsh, fish or powershell",
                         "unsupported shell \"%.32s\"", c->operands[0]);
    }
    return CLI_OK;
}
