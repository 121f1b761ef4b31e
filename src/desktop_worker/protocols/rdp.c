/* rdp-worker: a Windows desktop, or that of xrdp, as batches for a page. FreeRDP speaks the protocol. */
#include "desktop_worker/protocols/rdp.h"

#include "base/text.h"
#include "package/handover.h"
#include "pki/pki.h"
#include "desktop_worker/confine.h"
#include "desktop_worker/watchdog.h"

#include <freerdp/addin.h>
#include <freerdp/channels/channels.h>
#include <freerdp/client/channels.h>
#include <freerdp/client/cmdline.h>
#include <freerdp/codec/color.h>
#include <freerdp/gdi/gdi.h>
#include <openssl/err.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <sys/socket.h>
#include <unistd.h>
#include <winpr/ssl.h>
#include <winpr/synch.h>

#define EXTENDED 0x100
#define HANDLES_MAX 64
#define NOTED_MS 1000 /* for a desktop to hear of our clipboard, */
#define ASKS_MS 100   /* and then to ask for it, which Windows does only when somebody pastes */
#define LOOK_MS 2
#define STALLED_MS 50000
#define CONNECT_S 60 /* FreeRDP does not return meanwhile, and Windows may ask a domain's controller */

static struct worker worker;
static bool told;                /* the page knows why it ends */
static bool met;                 /* the server has shown its certificate */
static char config_folder[4096]; /* two empty folders, which FreeRDP wants to see */

/* --- pictures --- */

static BOOL on_begin_paint(rdpContext *c)
{
    HGDI_WND w = c->gdi->primary->hdc->hwnd;
    w->invalid->null = TRUE;
    w->ninvalid = 0;
    return TRUE;
}

static BOOL on_end_paint(rdpContext *c)
{
    const HGDI_WND w = c->gdi->primary->hdc->hwnd;
    for (INT32 i = 0; i < w->ninvalid; i++) {
        const GDI_RGN *r = &w->cinvalid[i];
        if (r->x >= 0 && r->y >= 0 && r->w > 0 && r->h > 0) {
            screen_damage(&worker.screen, r->x, r->y, r->w, r->h);
        }
    }
    return TRUE;
}

static BOOL tell_size(const rdpGdi *g)
{
    if (g->width > SCREEN_SIDE_MAX || g->height > SCREEN_SIDE_MAX) {
        char why[160];
        (void)snprintf(why, sizeof why, SCREEN_TOO_LARGE, g->width, g->height, SCREEN_SIDE_MAX);
        worker_say_state(&worker, "closed", "protocol", why);
        told = true;
        return FALSE;
    }
    if (g->width <= 0 || g->height <= 0 || g->stride != (UINT32)g->width * 4) {
        return FALSE;
    }
    worker_sized(&worker, g->width, g->height, g->primary_buffer);
    worker.screen.blue_first = true;
    return TRUE;
}

static BOOL on_resize(rdpContext *c)
{
    const UINT32 w = freerdp_settings_get_uint32(c->settings, FreeRDP_DesktopWidth);
    const UINT32 h = freerdp_settings_get_uint32(c->settings, FreeRDP_DesktopHeight);
    return gdi_resize(c->gdi, w, h) && tell_size(c->gdi);
}

/* --- the mouse's picture --- */

struct pointer {
    rdpPointer p; /* first: FreeRDP makes this */
    uint8_t *pixels;
};

static BOOL on_pointer(rdpContext *c, rdpPointer *p)
{
    struct pointer *own = (struct pointer *)p;
    own->pixels = xcalloc((size_t)p->width * p->height + 1, 4);
    return freerdp_image_copy_from_pointer_data(
        own->pixels, PIXEL_FORMAT_RGBA32, 0, 0, 0, p->width, p->height, p->xorMaskData,
        p->lengthXorMask, p->andMaskData, p->lengthAndMask, p->xorBpp, &c->gdi->palette);
}

static void on_pointer_free(rdpContext *c, rdpPointer *p)
{
    (void)c;
    free(((struct pointer *)p)->pixels);
}

static BOOL on_pointer_set(rdpContext *c, RDP_POINTER p)
{
    (void)c;
    worker_say_cursor(&worker, (int)p->xPos, (int)p->yPos, (int)p->width, (int)p->height,
                      ((const struct pointer *)p)->pixels);
    return TRUE;
}

static BOOL on_pointer_none(rdpContext *c)
{
    (void)c;
    worker_say_cursor(&worker, 0, 0, 0, 0, NULL);
    return TRUE;
}

static BOOL on_pointer_usual(rdpContext *c)
{
    (void)c;
    worker_send(&worker, CHANNEL_cursor, BATCH_KEY, 1, blob_of(NULL, 0));
    return TRUE;
}

static BOOL on_pointer_moved(rdpContext *c, UINT32 x, UINT32 y)
{
    (void)c;
    (void)x;
    (void)y;
    return TRUE;
}

/* --- the connection --- */

static UINT on_takes_sizes(DispClientContext *d, UINT32 screens, UINT32 w, UINT32 h)
{
    struct rdp *r = d->custom;
    (void)screens;
    (void)w;
    (void)h;
    r->takes_sizes = true;
    return CHANNEL_RC_OK;
}

static void on_channel(void *data, RDP_CONST_EVENT ChannelConnectedEventArgs *e)
{
    struct rdp *r = data;
    if (strcmp(e->name, DISP_DVC_CHANNEL_NAME) == 0) {
        r->display = e->pInterface;
        r->display->custom = r;
        r->display->DisplayControlCaps = on_takes_sizes;
    } else if (strcmp(e->name, CLIPRDR_SVC_CHANNEL_NAME) == 0) {
        rdp_cut_open(r, e->pInterface);
    }
}

static BOOL load_channels(freerdp *i)
{
    return freerdp_client_load_addins(i->context->channels, i->context->settings);
}

static BOOL on_before(freerdp *i)
{
    (void)freerdp_register_addin_provider(freerdp_channels_load_static_addin_entry, 0);
    (void)PubSub_SubscribeChannelConnected(i->context->pubSub, on_channel);
#if FREERDP_VERSION_MAJOR >= 3
    /* FreeRDP 3 frees all channels after this callback, and then calls LoadChannels. */
    i->LoadChannels = load_channels;
    return TRUE;
#else
    return load_channels(i);
#endif
}

static BOOL on_connected(freerdp *i)
{
    rdpContext *c = i->context;
    rdpPointer p = {0};
    if (!gdi_init(i, PIXEL_FORMAT_BGRX32)) { /* as servers send it: FreeRDP turns pixels slowly */
        return FALSE;
    }
    p.size = sizeof(struct pointer);
    p.New = on_pointer;
    p.Free = on_pointer_free;
    p.Set = on_pointer_set;
    p.SetNull = on_pointer_none;
    p.SetDefault = on_pointer_usual;
    p.SetPosition = on_pointer_moved;
    graphics_register_pointer(c->graphics, &p);
    c->update->BeginPaint = on_begin_paint;
    c->update->EndPaint = on_end_paint;
    c->update->DesktopResize = on_resize;
    return tell_size(c->gdi);
}

/* "ab:cd:...", as FreeRDP writes it. */
static void read_fingerprint(const char *text, uint8_t ret[PKI_HASH_BYTES])
{
    char hex[2 * PKI_HASH_BYTES + 1] = "";
    size_t len = 0;
    for (const char *c = text; *c != '\0' && len < sizeof hex - 1; c++) {
        hex[len] = *c;
        len += *c != ':';
    }
    hex[len] = '\0';
    if (hex_decode(hex, ret, PKI_HASH_BYTES) != 0) {
        pki_sha256(blob_str(text), ret);
    }
}

/* Nobody vouches for it but its first use. That the system's certificates cannot be read would be taken for an error of the connection. */
static DWORD on_certificate(freerdp *i, const char *host, UINT16 port, const char *name,
                            const char *subject, const char *issuer, const char *fingerprint,
                            DWORD flags)
{
    uint8_t sha256[PKI_HASH_BYTES];
    (void)i;
    (void)host;
    (void)port;
    (void)name;
    (void)subject;
    (void)issuer;
    (void)flags;
    ERR_clear_error();
    read_fingerprint(fingerprint, sha256);
    told = !worker_check_certificate(&worker, sha256);
    met = !told;
    return told ? 0 : 2; /* no; for this time */
}

/* --- the page --- */

/* As UTF-16. */
static void type_letter(rdpInput *in, uint32_t letter)
{
    const bool two = letter >= 0x10000;
    const UINT16 units[] = {(UINT16)(two ? 0xd7c0 + (letter >> 10) : letter),
                            (UINT16)(0xdc00 | (letter & 0x3ff))};
    for (size_t i = 0; i < 1u + two; i++) {
        (void)freerdp_input_send_unicode_keyboard_event(in, 0, units[i]);
        (void)freerdp_input_send_unicode_keyboard_event(in, KBD_FLAGS_RELEASE, units[i]);
    }
}

static void on_input(void *data, const uint8_t one[INPUT_BYTES])
{
    const struct rdp *r = data;
    rdpInput *in = r->context.input;
    const UINT16 a = (UINT16)(one[2] | one[3] << 8), b = (UINT16)(one[4] | one[5] << 8);
    static unsigned buttons;
    if (one[0] == INPUT_KEY) {
        const UINT16 flags = (UINT16)(((one[1] & 1) != 0 ? KBD_FLAGS_DOWN : KBD_FLAGS_RELEASE) |
                                      ((a & EXTENDED) != 0 ? KBD_FLAGS_EXTENDED : 0));
        (void)freerdp_input_send_keyboard_event(in, flags, (UINT8)a);
    } else if (one[0] == INPUT_TEXT) {
        type_letter(in, b | (uint32_t)one[6] << 16);
    } else if (one[0] == INPUT_MOUSE) {
        static const UINT16 flags[] = {PTR_FLAGS_BUTTON1, PTR_FLAGS_BUTTON2, PTR_FLAGS_BUTTON3};
        const unsigned changed = buttons ^ one[1];
        (void)freerdp_input_send_mouse_event(in, PTR_FLAGS_MOVE, a, b);
        for (size_t i = 0; i < ARRAY_SIZE(flags); i++) {
            if ((changed >> i & 1) != 0) {
                (void)freerdp_input_send_mouse_event(
                    in, (UINT16)(flags[i] | ((one[1] >> i & 1) != 0 ? PTR_FLAGS_DOWN : 0)), a, b);
            }
        }
        buttons = one[1];
    } else if (one[0] == INPUT_WHEEL) { /* a step of 120, or the same less in nine bits */
        /* The page's flag means down or right. A negative rotation means down or left. */
        const bool sideways = (one[1] & 2) != 0, negative = ((one[1] & 1) != 0) != sideways;
        const UINT16 step = negative ? PTR_FLAGS_WHEEL_NEGATIVE | 0x88 : 0x78;
        (void)freerdp_input_send_mouse_event(
            in, (UINT16)((sideways ? PTR_FLAGS_HWHEEL : PTR_FLAGS_WHEEL) | step), a, b);
    } else if (one[0] == INPUT_LOCKS) {
        (void)freerdp_input_send_synchronize_event(in, one[1]);
    }
}

static void on_size(void *data, int w, int h, int scale)
{
    struct rdp *r = data;
    (void)w;
    (void)h;
    (void)scale;
    r->sized = false;
}

/* The window may change while somebody signs in, before the desktop takes sizes. */
static void ask_for_size(struct rdp *r)
{
    const int w = worker.w, h = worker.h, scale = worker.scale;
    if (r->sized || !r->takes_sizes) {
        return;
    }
    r->sized = true;
    DISPLAY_CONTROL_MONITOR_LAYOUT all = {.Flags = DISPLAY_CONTROL_MONITOR_PRIMARY,
                                          .Width = (UINT32)w & ~1u,
                                          .Height = (UINT32)h,
                                          .DesktopScaleFactor = (UINT32)(scale < 100   ? 100
                                                                         : scale > 500 ? 500
                                                                                       : scale),
                                          .DeviceScaleFactor = 100};
    if (w >= 200 && h >= 200 && w <= SCREEN_SIDE_MAX && h <= SCREEN_SIDE_MAX) {
        (void)r->display->SendMonitorLayout(r->display, 1, &all);
    }
}

/* The key that pastes it comes next, and keys overtake the clipboard: they wait. */
static void on_clipboard(void *data, struct blob text)
{
    struct rdp *r = data;
    uint32_t since_ms = worker_ms();
    bool noted = false;
    rdp_cut(r, text);
    while (r->clipboard != NULL && worker_ms() - since_ms < (noted ? ASKS_MS : NOTED_MS)) {
        const bool given = r->given;
        if (!freerdp_check_event_handles(&r->context) || given) { /* which sends it */
            return;
        }
        if (r->noted && !noted) {
            noted = true;
            since_ms = worker_ms();
        }
        (void)poll(NULL, 0, LOOK_MS);
    }
}

/* --- a session --- */

static void settle(rdpSettings *s)
{
    static const struct {
        size_t key;
        bool value;
    } flags[] = {{FreeRDP_RemoteFxCodec, false}, /* its artefacts cost more than they save */
                 {FreeRDP_SupportDisplayControl, true},
                 {FreeRDP_RedirectClipboard, true},
                 {FreeRDP_UnicodeInput, true},
                 {FreeRDP_HasHorizontalWheel, true},
                 {FreeRDP_FastPathOutput, true},
                 {FreeRDP_FastPathInput, true},
                 {FreeRDP_SurfaceFrameMarkerEnabled, true},
                 {FreeRDP_FrameMarkerCommandEnabled, true},
                 {FreeRDP_AllowFontSmoothing, true}};
    for (size_t i = 0; i < ARRAY_SIZE(flags); i++) {
        (void)freerdp_settings_set_bool(s, flags[i].key, flags[i].value);
    }
    const int w = worker.w < 200 ? 200 : worker.w, h = worker.h < 200 ? 200 : worker.h;
    (void)freerdp_settings_set_string(s, FreeRDP_ServerHostname,
                                      "|"); /* the port is a descriptor */
    (void)freerdp_settings_set_uint32(s, FreeRDP_ServerPort, (UINT32)worker.target);
    (void)freerdp_settings_set_string(s, FreeRDP_ConfigPath, config_folder);
    char *name = strchr(worker.user, '\\'); /* DOMAIN\name */
    if (name != NULL) {
        *name++ = '\0';
        (void)freerdp_settings_set_string(s, FreeRDP_Domain, worker.user);
    }
    (void)freerdp_settings_set_string(s, FreeRDP_Username, name != NULL ? name : worker.user);
    (void)freerdp_settings_set_string(s, FreeRDP_Password, worker.password);
    (void)freerdp_settings_set_uint32(s, FreeRDP_DesktopWidth, (UINT32)w & ~1u);
    (void)freerdp_settings_set_uint32(s, FreeRDP_DesktopHeight, (UINT32)h);
    (void)freerdp_settings_set_uint32(s, FreeRDP_ColorDepth, 32);
    (void)freerdp_settings_set_uint32(s, FreeRDP_KeyboardLayout, worker.layout);
    (void)freerdp_settings_set_uint32(s, FreeRDP_ConnectionType, CONNECTION_TYPE_LAN);
    (void)freerdp_settings_set_uint32(s, FreeRDP_FrameAcknowledge, 2);
    (void)freerdp_settings_set_uint32(s, FreeRDP_LargePointerFlag, 1);
    /* FreeRDP waits this long for a session to become active, and version 3 also for a server to accept data. The default is 9 s. */
    CHECK(freerdp_settings_set_uint32(s, FreeRDP_TcpAckTimeout, STALLED_MS));
    /* Legacy RDP security has no certificate, and lets the server turn encryption off. A server that has presented a
     * certificate before must present it again. */
    CHECK(freerdp_settings_set_bool(s, FreeRDP_RdpSecurity,
                                    worker.legacy_rdp_allowed && !worker.pinned));
    explicit_bzero(worker.password, sizeof worker.password);
}

/* As people can do something about it. */
static void say_why(rdpContext *c)
{
    static const struct {
        UINT32 error;
        const char *code, *text;
    } all[] = {
        {FREERDP_ERROR_CONNECT_LOGON_FAILURE, "password",
         "the RDP server rejected the user name or password"},
        {FREERDP_ERROR_CONNECT_WRONG_PASSWORD, "password", "the RDP server rejected the password"},
        {FREERDP_ERROR_AUTHENTICATION_FAILED, "password",
         "the RDP server rejected the user name or password"},
        {FREERDP_ERROR_CONNECT_ACCOUNT_LOCKED_OUT, "password",
         "the account is locked on the remote desktop"},
        {FREERDP_ERROR_CONNECT_PASSWORD_EXPIRED, "password",
         "the account's password has expired on the remote desktop"},
        {FREERDP_ERROR_CONNECT_PASSWORD_MUST_CHANGE, "password",
         "the account's password must be changed before the account can use the remote desktop"},
        {FREERDP_ERROR_CONNECT_ACCOUNT_DISABLED, "password",
         "the account is disabled on the remote desktop"},
        {FREERDP_ERROR_CONNECT_ACCOUNT_EXPIRED, "password",
         "the account has expired on the remote desktop"},
        {FREERDP_ERROR_CONNECT_ACCOUNT_RESTRICTION, "password",
         "an account restriction, such as logon hours or a ban on NTLM, prevents the login"},
        {FREERDP_ERROR_CONNECT_LOGON_TYPE_NOT_GRANTED, "password",
         "the account is not allowed to log in to the remote desktop over the network"},
        {FREERDP_ERROR_TLS_CONNECT_FAILED, "certificate",
         "cannot establish a secure TLS connection to the RDP server"},
        {FREERDP_ERROR_SECURITY_NEGO_CONNECT_FAILED, "nla",
         "the RDP server and the serving node have no authentication method in common"}};
    const UINT32 error = freerdp_get_last_error(c);
    /* The node has connected already, so "connect failed" means that FreeRDP tried to reconnect after the negotiation failed. */
    if (!met && !worker.legacy_rdp_allowed && !worker.pinned &&
        (error == FREERDP_ERROR_CONNECT_FAILED ||
         error == FREERDP_ERROR_SECURITY_NEGO_CONNECT_FAILED)) {
        worker_say_state(&worker, "closed", "nla",
                         "The RDP server accepted neither NLA nor TLS. Enable one of them on the "
                         "server, or allow an unencrypted login with `rap resource set NAME "
                         "--allow-legacy-rdp on`.");
        return;
    }
    for (size_t i = 0; i < ARRAY_SIZE(all); i++) {
        if (error == all[i].error) {
            worker_say_state(&worker, "closed", all[i].code, all[i].text);
            return;
        }
    }
    /* Some say no more than that. A page that tried the same again would have the account locked. */
    if (met && worker.screen.w == 0) {
        worker_say_state(&worker, "closed", "password",
                         "the RDP server closed the connection during login: the user name or "
                         "password may be wrong");
        return;
    }
    worker_say_state(&worker, "closed", "closed",
                     error == 0 ? "the remote desktop session ended"
                                : freerdp_get_last_error_string(error));
}

static void show(freerdp *i)
{
    HANDLE all[HANDLES_MAX];
    rdpContext *c = i->context;
    const RECTANGLE_16 whole = {0, 0, (UINT16)c->gdi->width, (UINT16)c->gdi->height};
    /* One that is taken up again may paint nothing by itself. */
    (void)c->update->SuppressOutput(c, FALSE, NULL);
    (void)c->update->SuppressOutput(c, TRUE, &whole);
    (void)c->update->RefreshRect(c, 1, &whole);
    all[0] = CreateFileDescriptorEvent(NULL, FALSE, FALSE, STDIN_FILENO, WINPR_FD_READ);
    worker_say_state(&worker, "open", "place", "");
    while (!worker.over && !rdp_is_over(i)) {
        const DWORD wait_ms = (DWORD)worker_flush(&worker),
                    count = freerdp_get_event_handles(c, all + 1, HANDLES_MAX - 1);
        if (WaitForMultipleObjects(count + 1, all, FALSE, wait_ms) == WAIT_FAILED) {
            break;
        }
        if (WaitForSingleObject(all[0], 0) == WAIT_OBJECT_0) {
            worker_hear(&worker);
        }
        ask_for_size((struct rdp *)c);
        if (!freerdp_check_event_handles(c)) {
            /* FreeRDP notes a server that hangs up or takes its leave, but not one that it cannot read. */
            if (!told && !rdp_is_over(i) && freerdp_get_last_error(c) == 0) {
                worker_say_state(&worker, "closed", "protocol",
                                 "the RDP server sent an invalid message");
                told = true;
            }
            break;
        }
        worker_confirm(&worker);
        struct pollfd more = {.fd = worker.target, .events = POLLIN};
        worker.picture = poll(&more, 1, 0) == 1 ? PICTURE_BEGUN : PICTURE_UNTOLD;
    }
    if (!rdp_is_over(i)) {
        worker_let_go(&worker);
    }
    (void)CloseHandle(all[0]);
}

/* FreeRDP has no time limit for most steps of a login. Closing the socket makes it return before the watchdog kills the worker. */
static void *interrupt_stalled_login(void *data)
{
    const atomic_bool *logging_in = data;
    (void)poll(NULL, 0, STALLED_MS);
    if (*logging_in) {
        (void)shutdown(worker.target, SHUT_RDWR);
    }
    return NULL;
}

static bool log_in(freerdp *i)
{
    static atomic_bool logging_in = true;
    const uint32_t began_ms = worker_ms();
    pthread_t thread;
    watchdog_allow(CONNECT_S);
    if (pthread_create(&thread, NULL, interrupt_stalled_login, &logging_in) == 0) {
        (void)pthread_detach(thread);
    }
    const bool connected = freerdp_connect(i);
    logging_in = false;
    if (!connected && !told && worker_ms() - began_ms >= STALLED_MS) {
        char why[96];
        (void)snprintf(why, sizeof why,
                       "the RDP server did not complete the login within the limit of %d seconds",
                       STALLED_MS / 1000);
        worker_say_state(&worker, "closed", "closed", why);
        told = true;
    }
    return connected;
}

static int serve(unsigned layers)
{
    static const struct worker_calls calls = {
        .input = on_input, .size = on_size, .clipboard = on_clipboard};
    freerdp *i = freerdp_new();
    CHECK(i != NULL);
    i->ContextSize = sizeof(struct rdp);
    i->PreConnect = on_before;
    i->PostConnect = on_connected;
    i->VerifyCertificateEx = on_certificate;
    if (!freerdp_context_new(i) || !worker_begin(&worker, &calls, i->context)) {
        return 1;
    }
    ((struct rdp *)i->context)->k = &worker;
    if (!worker_say_layers(&worker, layers)) {
        return 1;
    }
    worker_await_page(&worker);
    if (worker_await_sign_in(&worker, "user")) {
        settle(i->context->settings);
        if (log_in(i)) {
            watchdog_excuse(worker.target);
            show(i);
        }
        if (!told) {
            say_why(i->context);
        }
    }
    return 0; /* the system takes back what there is */
}

int main(int argc, char **argv)
{
    handover_helper(argc, argv);
    char own[2048];
    ssize_t len = readlink("/proc/self/exe", own, sizeof own - 1);
    own[len > 0 ? len : 0] = '\0';
    char *name = strrchr(own, '/');
    (void)snprintf(config_folder, sizeof config_folder, "%.*s/rdp",
                   name == NULL ? 0 : (int)(name - own), own);
    (void)signal(SIGPIPE, SIG_IGN);
    (void)setenv("WLOG_LEVEL", "OFF", 1);
    (void)setenv("HOME", config_folder, 1); /* FreeRDP begins nothing without one */
    /* Windows signs in by NTLM, whose MD4 is in a module of OpenSSL: it is read while there are files. */
    (void)winpr_InitializeSSL(WINPR_SSL_INIT_DEFAULT);
    watchdog_begin();
    return serve(confine());
}
