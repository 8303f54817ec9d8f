// Takes the pictures for the README from a node with sample data. Run it when the program and tests/operations/Operations.Tests/WebConsole are built, which bring the library:
//   node src/operations/WebConsole/pictures.cjs
const { spawn } = require('node:child_process');
const { createServer } = require('node:net');
const path = require('node:path');

const root = path.join(__dirname, '..', '..', '..');
const { chromium } = require(path.join(root, 'tests/operations/Operations.Tests/bin/Release/net10.0/.playwright/package'));
const folder = path.join(__dirname, 'Pictures');
const patience = { timeout: 300_000 };

const freePort = () => new Promise(resolve => {
    const server = createServer().listen(0, '127.0.0.1', () => {
        const { port } = server.address();
        server.close(() => resolve(port));
    });
});

const start = async () => {
    const options = [];
    let console;
    for (const name of ['listen', 'cluster-listen', 'quorum-listen', 'registry-listen', 'rest-listen', 'connect-listen', 'sql-listen', 'console-listen']) {
        console = `127.0.0.1:${await freePort()}`;
        options.push(`--${name}`, console);
    }
    const demo = spawn(process.env.MILENA ?? path.join(root, 'src/Node/bin/Release/net10.0/milena'), ['demo', ...options], { stdio: ['ignore', 'pipe', 'inherit'] });
    await new Promise((resolve, reject) => {
        demo.stdout.on('data', text => text.includes('Ctrl+C') && resolve());
        demo.on('exit', code => reject(new Error(`The demo has ended with ${code}.`)));
    });
    demo.removeAllListeners('exit');
    return { demo, address: `http://${console}/` };
};

const take = async address => {
    const browser = await chromium.launch({ executablePath: process.env.CHROMIUM ?? '/usr/bin/chromium', args: ['--no-sandbox'] });
    try {
        const page = await browser.newPage({ viewport: { width: 1400, height: 560 } });
        await page.goto(`${address}flow`);
        await page.getByRole('button', { name: 'Smaller' }).click();
        await page.mouse.click(800, 540);
        // The slow group falls behind within two minutes. Until then, the charts of the overview have something to show, too.
        await page.getByText(/\b[4-9]\d\d unread/).waitFor(patience);
        await page.screenshot({ path: path.join(folder, 'flow.png') });

        await page.setViewportSize({ width: 1280, height: 570 });
        await page.goto(address);
        await page.getByText('billing').first().waitFor(patience);
        await page.screenshot({ path: path.join(folder, 'overview.png') });
    } finally {
        await browser.close();
    }
};

(async () => {
    const { demo, address } = await start();
    try {
        await take(address);
    } finally {
        // As Ctrl+C does: the demo deletes its data.
        demo.kill('SIGTERM');
    }
})();
