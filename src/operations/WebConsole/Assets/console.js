// What pages cannot do from the node: keep choices in the browser, copy, and save files.
window.milena = {
    recall: name => localStorage.getItem(`milena.${name}`),
    keep: (name, value) => {
        localStorage.setItem(`milena.${name}`, value);
        if (name === 'theme') keepTheme(value);
    },
    search: (from, to) => {
        // What was typed last arrives after a moment: by then, another page may be open.
        if (location.pathname === new URL(from).pathname) Blazor.navigateTo(to, { replaceHistoryEntry: true });
    },
    showTimes: zone => {
        milena.keep('times', zone);
        keepZone();
        location.reload();
    },
    // The browser keeps the empty login in place of the user's (Logout.cs). Only XMLHttpRequest can give it one.
    logOut: hasLogout => {
        if (grant) {
            isLeaving = true;
            sessionStorage.clear();
            return location.assign(`/sso/logout?grant=${grant}`);
        }
        const leaveAll = () => {
            logouts.postMessage(null);
            leave();
        };
        if (!hasLogout) return leaveAll();
        const request = new XMLHttpRequest();
        request.open('POST', '/logout', true, '-', '-');
        request.onload = () => request.status === 200 && leaveAll();
        request.send();
    },
    copy: text => navigator.clipboard.writeText(text),
    save: async (name, stream) => {
        const address = URL.createObjectURL(new Blob([await stream.arrayBuffer()]));
        const link = document.createElement('a');
        link.href = address;
        link.download = name;
        link.click();
        URL.revokeObjectURL(address);
    },
};

// Gives its size to CSS as plain numbers, because not every browser can divide lengths. Scroll bars do not change that size.
const frameSizes = new ResizeObserver(entries => entries.forEach(({ target }) => {
    target.style.setProperty('--frame-width', target.offsetWidth);
    target.style.setProperty('--frame-height', target.offsetHeight);
}));
customElements.define('milena-frame', class extends HTMLElement {
    connectedCallback() { frameSizes.observe(this, { box: 'border-box' }); }
    disconnectedCallback() { frameSizes.unobserve(this); }
});

// What loads late above a row of tabs moves them. A tab that is pressed at that moment still gets the click.
addEventListener('pointerdown', ({ target, pointerId }) => target.closest?.('[role=tab]')?.setPointerCapture(pointerId));

// Other tabs have connections that are logged in already, so they leave too.
const logouts = new BroadcastChannel('milena-logout');
const leave = logouts.onmessage = () => {
    sessionStorage.clear();
    location.assign('logout');
};

// With single sign-on, the node closes the connection when the login ends or its groups change (SingleSignOn.cs).
const grant = document.body.dataset.grant;
let isLeaving = false;
const checkGrant = async () => {
    // Without a response, the next attempt to connect asks again.
    const current = await fetch('/sso/grant').then(response => response.ok ? response.text() : grant, () => grant);
    if (current === grant || isLeaving) return;
    isLeaving = true;
    if (current === 'logged-out') return leave();
    sessionStorage.clear();
    location.reload();
};

// The node makes the next page in these colours from the start.
const keepCookie = (name, value) => document.cookie = `milena-${name}=${encodeURIComponent(value)}; path=/; max-age=31536000; samesite=lax`;
const keepTheme = theme => keepCookie('theme', theme);
keepTheme(milena.recall('theme') ?? (matchMedia('(prefers-color-scheme: dark)').matches ? 'dark' : 'light'));

// The node writes times in this zone (ReaderZone.cs).
const keepZone = () => keepCookie(
    'zone', milena.recall('times') === 'utc' ? '' : `${Intl.DateTimeFormat().resolvedOptions().timeZone}|${-new Date().getTimezoneOffset()}`);
keepZone();

// A node that is suspended keeps its connections: only its silence tells. It says something every five seconds (ConsolePages).
Blazor.start({
    circuit: {
        configureSignalR: connection => connection.withServerTimeout(15000),
        // For the minute that the node keeps the page's state.
        reconnectionOptions: {
            dialogId: 'components-reconnect-modal',
            maxRetries: 30,
            retryIntervalMilliseconds: attempt => attempt === 0 && !grant ? 0 : 2000,
        },
    },
});

// The library connects again by itself for some time. A node that has restarted does not know the page any more, and gives a new one.
document.getElementById('components-reconnect-modal').addEventListener('components-reconnect-state-changed', ({ detail }) => {
    if (isLeaving) return;
    if (grant) checkGrant();
    if (detail.state !== 'failed' && detail.state !== 'rejected') return;
    const look = () => fetch(location.href, { cache: 'no-store' }).then(() => location.reload(), () => setTimeout(look, 2000));
    look();
});

// After a failure, the library still takes over links and the history, but cannot show their pages. The browser loads them instead.
const hasFailed = () => document.getElementById('blazor-error-ui').style.display === 'block';
addEventListener('click', click => hasFailed() && click.target.closest?.('a[href]') && click.stopPropagation(), true);
addEventListener('popstate', () => hasFailed() && location.reload());
