using Microsoft.AspNetCore.Components;
using Milena.Client;
using Milena.Operations.Access;
using Milena.Security;
using Milena.WebConsole.Components.Shared;
using Milena.WebConsole.Hosting;
using Milena.WebConsole.Texts;
using MudBlazor;

namespace Milena.WebConsole.Components.Pages.Access;

/// <summary>The base class for access control tabs, which reload their data after each change.</summary>
public abstract class AccessTab<T> : QueryComponent
{
    private protected string? Search => FindText("q");

    /// <summary>
    /// The reload interval. Tabs reload periodically, because a broker may see a change later than the controller.
    /// </summary>
    private protected TimeSpan Pause { get; } = TimeSpan.FromSeconds(5);

    private protected Load<T>? Loader { get; set; }

    /// <summary>The cluster permission that is required to make changes in this tab.</summary>
    private protected virtual Operation Changing => Operation.Alter;

    private protected bool MayChange { get; private set; }

    [Inject]
    private protected ClusterAccess Cluster { get; set; } = null!;

    [Inject]
    private protected IDialogService Dialogs { get; set; } = null!;

    [Inject]
    private ISnackbar Messages { get; set; } = null!;

    protected override async Task OnInitializedAsync() => MayChange = await Cluster.MayAsync(Right.Cluster(Changing));

    /// <param name="change">Returns the message of success, or null if the user has cancelled.</param>
    private protected async Task ChangeAsync(Func<Task<string?>> change)
    {
        try
        {
            if (await change() is { } successMessage)
            {
                Messages.Add(successMessage, Severity.Success);
            }
        }
        catch (ClientException e)
        {
            Messages.Add(Failures.Describe(e), Severity.Error);
        }

        if (Loader is not null)
        {
            await Loader.ReloadAsync();
        }
    }

    /// <summary>Shows a dialog that makes a change, and closes with its message of success.</summary>
    private protected Task OpenAsync<TDialog>(DialogParameters<TDialog> parameters)
        where TDialog : IComponent => ChangeAsync(async () =>
        {
            var dialog = await Dialogs.ShowAsync<TDialog>(
                null, parameters, new DialogOptions { FullWidth = true, MaxWidth = MaxWidth.Small });
            return (await dialog.Result)?.Data as string;
        });

    private protected Task DeleteAsync(AclRule rule) => ChangeAsync(async () =>
    {
        var warningFormat = rule.Permission == AclPermission.Deny
            ? AccessTexts.DeleteDenyText
            : AccessTexts.DeleteAllowText;
        if (!await Dialogs.ConfirmAsync(
            AccessTexts.DeleteAclTitle, string.Format(null, warningFormat, RuleText.Of(rule)), CommonTexts.Delete))
        {
            return null;
        }

        await Cluster.Admin.DeleteRuleAsync(rule);
        return AccessTexts.AclDeleted;
    });
}
