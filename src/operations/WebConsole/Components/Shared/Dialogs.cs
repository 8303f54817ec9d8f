using MudBlazor;

namespace Milena.WebConsole.Components.Shared;

internal static class Dialogs
{
    /// <summary>Asks for confirmation of a destructive action.</summary>
    /// <param name="text">Names what is lost.</param>
    /// <param name="action">The label of the confirming button.</param>
    /// <param name="word">The word that the user must type first; null if a click is enough.</param>
    public static async Task<bool> ConfirmAsync(
        this IDialogService dialogs, string title, string text, string action, string? word = null)
    {
        var dialog = await dialogs.ShowAsync<ConfirmDialog>(title, new DialogParameters<ConfirmDialog>
        {
            { confirmDialog => confirmDialog.Title, title },
            { confirmDialog => confirmDialog.Text, text },
            { confirmDialog => confirmDialog.Action, action },
            { confirmDialog => confirmDialog.Word, word },
        });
        return await dialog.Result is { Canceled: false };
    }
}
