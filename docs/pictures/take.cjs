// Takes the manual's screenshots from `milena demo`, into this folder. It needs Chromium on the path, and a Release build of the solution,
// which brings the program and Playwright. MILENA and CHROMIUM name other programs.
//   node docs/pictures/take.cjs
const { spawn } = require('node:child_process');
const { once } = require('node:events');
const { existsSync } = require('node:fs');
const { createServer } = require('node:net');
const path = require('node:path');
const { createInterface } = require('node:readline');

const root = path.join(__dirname, '..', '..');
const { chromium } = require(path.join(root, 'tests/operations/Operations.Tests/bin/Release/net11.0/.playwright/package'));
const program = process.env.MILENA ?? path.join(root, 'src/Node/bin/Release/net11.0/milena');
const services = ['cluster', 'quorum', 'registry', 'rest', 'connect', 'sql', 'console'];

const findBrowser = () => process.env.CHROMIUM ?? ['chromium-headless-shell', 'chromium', 'chromium-browser', 'google-chrome']
    .flatMap(name => process.env.PATH.split(path.delimiter).map(folder => path.join(folder, name)))
    .find(existsSync);

// All ports are held until the last is known, so that none is given out twice.
const freeAddresses = async count => {
    const servers = Array.from({ length: count }, () => createServer().listen(0, '127.0.0.1'));
    await Promise.all(servers.map(server => once(server, 'listening')));
    const addresses = servers.map(server => `127.0.0.1:${server.address().port}`);
    await Promise.all(servers.map(server => once(server.close(), 'close')));
    return addresses;
};

// The demo's last line names the key that ends it.
const whenFilled = demo => new Promise((resolve, reject) => {
    createInterface(demo.stdout).on('line', line => line.includes('Ctrl+C') && resolve());
    demo.on('error', reject).on('exit', code => reject(new Error(`The demo exited with ${code}.`)));
});

// Elements are found by the demo's names and by CSS classes, so that the console's wording may change.
const take = async (page, address) => {
    await page.goto(`${address}flow`);
    // The demo's slow group takes a minute or two to lag. Meanwhile the overview's charts fill.
    await page.locator('.flow-behind .flow-about').filter({ hasText: /[4-9]\d\d|\d,\d{3}/ }).first().waitFor();
    await page.screenshot({ path: path.join(__dirname, 'flow.png') });

    await page.setViewportSize({ width: 1280, height: 940 });
    await page.goto(address, { waitUntil: 'networkidle' });
    await page.getByRole('link', { name: 'billing', exact: true }).first().waitFor();
    await page.locator('main[data-interactive] .chart-plot').first().waitFor();
    await page.screenshot({ path: path.join(__dirname, 'overview.png') });
};

const main = async () => {
    const executablePath = findBrowser();
    if (!executablePath) {
        throw new Error('Chromium is missing: apt-get install chromium-headless-shell');
    }

    const [kafka, ...addresses] = await freeAddresses(services.length + 1);
    const options = services.flatMap((service, index) => [`--${service}-listen`, addresses[index]]);
    const browser = await chromium.launch({ executablePath, args: ['--disable-gpu'] });
    const demo = spawn(program, ['demo', '--listen', kafka, ...options], { stdio: ['ignore', 'pipe', 'inherit'] });
    try {
        await whenFilled(demo);
        const page = await browser.newPage({ viewport: { width: 1520, height: 620 }, locale: 'en-GB', timezoneId: 'UTC' });
        page.setDefaultTimeout(300_000);
        await take(page, `http://${addresses[services.indexOf('console')]}/`);
    } finally {
        // The demo then deletes its data.
        demo.kill('SIGTERM');
        await browser.close();
    }
};

main();
