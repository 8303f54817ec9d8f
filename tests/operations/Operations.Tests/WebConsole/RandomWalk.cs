using Microsoft.Playwright;
using Milena.Support;

namespace Milena.Operations.Tests.WebConsole;

/// <summary>Follows links and tabs, goes back and forward, and reloads, as a seed decides.</summary>
/// <param name="isHasty">Whether most steps are taken before the page has loaded its data.</param>
internal sealed class RandomWalk(IPage page, int seed, bool isHasty)
{
    private const string Tabs = "main [role=tab][aria-selected=false]";

    /// <summary>Clicks in the same turn in which it chooses, because the page may render at any time.</summary>
    private const string ClickScript = """
        ([selector, choice]) => {
            const addressOf = link => new URL(link.getAttribute('href'), document.baseURI);
            const leadsOn = link => addressOf(link).origin === location.origin && addressOf(link).href !== location.href;
            const all = [...document.querySelectorAll(selector)].filter(one => !one.hasAttribute('href') || leadsOn(one));
            const chosen = all[choice % all.length];
            if (!chosen) return null;
            const isInAddress = !chosen.closest('.sql-objects [role=tab]');
            const click = { text: chosen.textContent.trim(), leftEntry: isInAddress ? navigation.currentEntry.id : null };
            chosen.dispatchEvent(new MouseEvent('click', { bubbles: true, cancelable: true }));
            return click;
        }
        """;

    /// <summary>True once the node has rendered the browser's address, which a frozen page never does.</summary>
    private const string IsShownScript = """
        ([tabs, mustHaveLoaded]) => {
            if (document.getElementById('blazor-error-ui')?.style.display === 'block') return true;
            const main = document.querySelector('main[data-interactive]');
            if (!main || new URL(main.dataset.address).href !== location.href) return false;
            if (!mustHaveLoaded) return true;
            const tab = tabs.find(([address]) => address === location.href)?.[1];
            const hasTab = !tab || main.querySelector('[role=tab][aria-selected=true]')?.textContent.trim() === tab;
            return hasTab && !main.querySelector('[aria-label=Loading]');
        }
        """;

    private readonly Random _random = new(seed);

    /// <summary>The tab that has led to an address, which that address must show again.</summary>
    private readonly Dictionary<string, string> _tabsByAddress = [];

    public List<string> Steps { get; } = [];

    /// <exception cref="TimeoutException">The page does not follow the step.</exception>
    public async Task TakeStepAsync()
    {
        var step = _random.Next(100) switch
        {
            < 15 => ClickAsync(".console-menu a[href]"),
            < 45 => ClickAsync("main a[href]"),
            < 65 => ClickAsync(Tabs),
            < 85 => TraverseAsync("Back", () => page.GoBackAsync()),
            < 95 => TraverseAsync("Forward", () => page.GoForwardAsync()),
            _ => ReloadAsync(),
        };
        await step;
        await WhenShownAsync(mustHaveLoaded: !isHasty || _random.Next(3) == 0);
    }

    public Task WhenShownAsync(bool mustHaveLoaded)
    {
        var tabs = _tabsByAddress.Select(tab => new[] { tab.Key, tab.Value }).ToArray();
        return page.WaitForFunctionAsync(IsShownScript, new object[] { tabs, mustHaveLoaded });
    }

    private async Task ClickAsync(string selector)
    {
        var click = await page.EvaluateAsync<Click?>(ClickScript, new object[] { selector, _random.Next() });
        if (click is null)
        {
            await ClickAsync(selector == Tabs ? "main a[href]" : ".console-menu a[href]");
            return;
        }

        Steps.Add($"{page.Url}: click '{click.Text}'");
        if (click.LeftEntry is null)
        {
            return;
        }

        await page.WaitForFunctionAsync("left => navigation.currentEntry.id !== left", click.LeftEntry);
        if (selector == Tabs)
        {
            _tabsByAddress[await page.EvaluateAsync<string>("location.href")] = click.Text;
        }
    }

    private async Task TraverseAsync(string direction, Func<Task> traverse)
    {
        if (await page.EvaluateAsync<bool>($"navigation.canGo{direction}"))
        {
            Steps.Add($"{page.Url}: {direction}");
            await traverse().InTime();
        }
    }

    private async Task ReloadAsync()
    {
        Steps.Add($"{page.Url}: reload");
        await page.ReloadAsync();
    }

    private sealed class Click
    {
        public string Text { get; set; } = "";

        /// <summary>The history's entry before the click; null if the click leaves the address alone.</summary>
        public string? LeftEntry { get; set; }
    }
}
