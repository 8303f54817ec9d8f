using MudBlazor;

namespace Milena.WebConsole.Components.Shared;

internal static class Dialogs
{
    /// <summary>Asks before something is lost.</summary>
    /// <param name="text">Names what is lost.</param>
    /// <param name="action">What the button says that does it.</param>
    /// <param name="word">Has to be typed first; null where a click is enough.</param>
    public static async Task<bool> ConfirmAsync(this IDialogService dialogs, string title, string text, string action, string? word = null)
    {
        var dialog = await dialogs.ShowAsync<ConfirmDialog>(title, new DialogParameters<ConfirmDialog>
        {
            { one => one.Title, title },
            { one => one.Text, text },
            { one => one.Action, action },
            { one => one.Word, word },
        });
        return await dialog.Result is { Canceled: false };
    }
}
