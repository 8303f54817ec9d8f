using Milena.Client;
using Milena.Model;

namespace Milena.Operations.Mirrors.Access;

/// <summary>Copies SCRAM users. If the source does not reveal their keys, reports the missing users instead.</summary>
internal static class UserCopy
{
    /// <param name="administrators">
    /// The administrators of the local cluster. The mirror never sets or deletes their passwords.
    /// </param>
    public static async Task<List<MirrorNote>> RunAsync(
        MirrorContext context, IReadOnlySet<string> administrators, CancellationToken cancellation)
    {
        var localAdmin = context.Own.Admin;
        Dictionary<(string User, ScramMechanism Mechanism), ScramKeys> source;
        try
        {
            source = await ReadScramKeysAsync(context.Source.Admin, cancellation).ConfigureAwait(false);
        }
        catch (ClientException e) when (e.Code is ErrorCode.UnsupportedVersion or ErrorCode.ClusterAuthorizationFailed)
        {
            return await ListMissingUsersAsync(context, e.Code, cancellation).ConfigureAwait(false);
        }

        var local = await ReadScramKeysAsync(localAdmin, cancellation).ConfigureAwait(false);
        var ledger = new Ledger<(string User, ScramMechanism Mechanism)>(
            context,
            CopyKind.User,
            key => [key.User, $"{key.Mechanism:D}"],
            ToLedgerValues(source),
            ToLedgerValues(local));
        var usersWithLocalPassword = ledger.CreatedLocally.Except(ledger.Leftovers).Select(key => key.User).ToHashSet();
        var changesByIsBlocked = ledger.Changes.ToLookup(IsBlocked);
        var rejected = await ledger.ApplyAsync([.. changesByIsBlocked[false]], ApplyChangeAsync, cancellation)
            .ConfigureAwait(false);

        var failures = rejected.Select(
            entry => new MirrorNote(FormatSubject(entry.Key.User), entry.Error.Message, IsWarning: true));
        var divergedKeys = changesByIsBlocked[true].Select(change => change.Key).Concat(ledger.Differences);
        var divergedUsers = divergedKeys.Select(key => key.User).Distinct();
        var leftoverUsers = ledger.Leftovers.Select(key => key.User).Distinct();
        return [.. failures, .. divergedUsers.Select(ExplainDivergence), .. leftoverUsers.Select(DescribeLeftover)];

        bool IsAdministrator(string user) => administrators.Contains($"User:{user}");

        bool IsBlocked(LedgerChange<(string User, ScramMechanism Mechanism)> change)
        {
            // If the user has a locally set password for one SCRAM mechanism, copying the source's password for the
            // other mechanism would add a second way to log in.
            var addsSecondPassword = change.Value is not null && usersWithLocalPassword.Contains(change.Key.User);
            return IsAdministrator(change.Key.User) || addsSecondPassword;
        }

        Task ApplyChangeAsync(LedgerChange<(string User, ScramMechanism Mechanism)> change)
        {
            if (change.Value is null)
            {
                return localAdmin.DeleteScramPasswordAsync(change.Key.User, change.Key.Mechanism, cancellation);
            }

            return localAdmin.SetScramKeysAsync(source[change.Key], cancellation);
        }

        MirrorNote ExplainDivergence(string user)
        {
            if (IsAdministrator(user))
            {
                return new(
                    FormatSubject(user), "It administers this cluster, so its password does not follow the source's.");
            }

            return new(
                FormatSubject(user),
                "Its password was set or deleted in this cluster, and does not follow the source's.");
        }
    }

    /// <param name="error">Why the source has rejected the request for its users' keys.</param>
    private static async Task<List<MirrorNote>> ListMissingUsersAsync(
        MirrorContext context, ErrorCode error, CancellationToken cancellation)
    {
        var reason = error switch
        {
            ErrorCode.UnsupportedVersion => "The source does not give passwords.",
            _ => "The source gives passwords only to a user with Alter and ClusterAction on the cluster.",
        };
        var sourceUsers = await context.Source.Admin.DescribeScramUsersAsync(cancellation).ConfigureAwait(false);
        var localUsers = await context.Own.Admin.DescribeScramUsersAsync(cancellation).ConfigureAwait(false);
        return sourceUsers.Keys.Except(localUsers.Keys)
            .Order(StringComparer.Ordinal)
            .Select(
                user => new MirrorNote(
                    FormatSubject(user), $"{reason} Set one here with milena user set.", IsWarning: true))
            .ToList();
    }

    private static MirrorNote DescribeLeftover(string user) => new(
        FormatSubject(user),
        "The source has deleted one of its passwords after the last cutover, so that one stays. "
            + $"If the user is no longer needed: milena user delete {Diagnostics.Checks.QuoteForShell(user)}");

    private static string FormatSubject(string user) => $"user {user}";

    private static async Task<Dictionary<(string User, ScramMechanism Mechanism), ScramKeys>> ReadScramKeysAsync(
        AdminClient admin, CancellationToken cancellation) =>
        (await admin.DescribeScramKeysAsync(cancellation).ConfigureAwait(false))
            .ToDictionary(keys => (keys.User, keys.Mechanism));

    private static Dictionary<(string User, ScramMechanism Mechanism), string> ToLedgerValues(
        Dictionary<(string User, ScramMechanism Mechanism), ScramKeys> users) => users.ToDictionary(
            user => user.Key,
            user => $"{user.Value.Iterations} {Convert.ToHexString(user.Value.Salt.Span)} {Convert.ToHexString(user.Value.StoredKey.Span)}");
}
