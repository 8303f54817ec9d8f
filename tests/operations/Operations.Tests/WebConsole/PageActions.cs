using Microsoft.Playwright;

namespace Milena.Operations.Tests.WebConsole;

/// <summary>
/// Helpers that make tests independent of page timing. Playwright acts faster than a user, often while a page is still
/// changing.
/// </summary>
internal static class PageActions
{
    /// <summary>Runs in each page before its own scripts.</summary>
    public const string SetupScript = """
        // Animations cost most of the browser's processor time, and the driver waits for their end.
        const style = new CSSStyleSheet();
        style.replaceSync(`
            *, ::before, ::after { animation: none !important; transition: none !important; caret-color: transparent !important; }
            .mud-snackbar { pointer-events: none !important; }`);
        document.adoptedStyleSheets = [style];

        // Content that loads may move an element between the press and the release. The console itself takes care of that for tabs.
        addEventListener('pointerdown', ({ target, pointerId }) => target.closest('[role=tab]') || target.setPointerCapture(pointerId), true);

        // A notice disappears after a few seconds.
        const notices = new Set();
        new MutationObserver(() => document.querySelectorAll('.mud-snackbar').forEach(notice =>
            document.body.dataset.notices = [...notices.add(notice.textContent)].join())).observe(document, { childList: true, subtree: true });
        """;

    /// <summary>
    /// Replaces a field's text in one step. Playwright's <c>FillAsync</c> takes two steps, and a new dialog or page can
    /// steal the focus between them.
    /// </summary>
    public static async Task EnterAsync(this ILocator field, string text)
    {
        await field.WaitForAsync();
        await Assertions.Expect(field).ToBeEditableAsync();
        await field.EvaluateAsync(
            "(field, text) => { field.focus(); field.select(); document.execCommand(text ? 'insertText' : 'delete', false, text); }",
            text);
    }

    /// <summary>Completes when the page shows, or has shown, a notice with this text.</summary>
    public static Task WhenNoticeIsShownAsync(this IPage page, string text) =>
        page.Locator($"body[data-notices*='{text}']").WaitForAsync(new() { State = WaitForSelectorState.Attached });

    /// <summary>
    /// Waits for the result of an action that shows a notice only if it fails. That notice would disappear before a
    /// plain wait times out, and the cause with it.
    /// </summary>
    public static async Task AssertShownWithoutNoticeAsync(this ILocator result)
    {
        var notices = result.Page.Locator("body[data-notices]");
        await Assertions.Expect(result.Or(notices).First).ToBeVisibleAsync();
        if (await notices.CountAsync() > 0)
        {
            Assert.Fail($"The page has shown a notice: {await notices.GetAttributeAsync("data-notices")}");
        }
    }

    /// <summary>
    /// Waits until the page is interactive. The overview is prerendered, and its elements are replaced once the browser
    /// has connected.
    /// </summary>
    public static Task WhenInteractiveAsync(this IPage page) => page.Locator("main[data-interactive]").WaitForAsync();
}
