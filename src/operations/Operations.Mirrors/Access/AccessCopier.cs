using System.Globalization;
using Milena.Client;
using Milena.Model;
using Milena.Operations.Access;
using Milena.Security.Rules;
using Milena.Wire;

namespace Milena.Operations.Mirrors.Access;

/// <summary>
/// Copies ACLs, users and quotas from the source cluster. If the source refuses to list one of these, the copier
/// reports a note and deletes none of them locally.
/// </summary>
internal sealed class AccessCopier : IMirrorCopier
{
    public string Kind => "access";

    public bool IsWanted(MirrorSettings settings) => settings.CopiesAccess;

    public async Task<IReadOnlyList<MirrorNote>> CopyAsync(MirrorContext context, CancellationToken cancellation)
    {
        var rules = await context.Own.Admin.FindRulesAsync([new()], cancellation).ConfigureAwait(false);
        var policies = (await context.Own.Admin.ListPoliciesAsync(cancellation).ConfigureAwait(false))
            .Select(entry => entry.Policy)
            .ToList();
        if (policies.Count == 0)
        {
            throw new ClientException(
                ErrorCode.BrokerNotAvailable,
                $"No broker of this cluster has reported its {AccessPolicy.SuperUsersSetting}.");
        }

        var administrators = policies.SelectMany(policy => policy.SuperUsers)
            .Concat((rules ?? []).Where(RuleGuard.IsAdministrative).Select(rule => rule.Principal)).ToHashSet();
        var allowsWithoutAcl = policies.Exists(policy => policy.AllowWithoutRule);

        // Copy users last, so that a user cannot log in before the ACLs that restrict the user exist.
        var aclNotes = await CopyUnlessRejectedAsync(
            "access rules", () => CopyRulesAsync(context, rules, allowsWithoutAcl, cancellation)).ConfigureAwait(false);
        var quotaNotes =
            await CopyUnlessRejectedAsync("quotas", () => CopyQuotasAsync(context, cancellation)).ConfigureAwait(false);
        var userNotes = await CopyUnlessRejectedAsync(
            "users", () => UserCopy.RunAsync(context, administrators, cancellation)).ConfigureAwait(false);
        return [.. aclNotes, .. quotaNotes, .. userNotes];
    }

    private static async Task<List<MirrorNote>> CopyUnlessRejectedAsync(
        string subject, Func<Task<List<MirrorNote>>> copy)
    {
        try
        {
            return await copy().ConfigureAwait(false);
        }
        catch (ClientException e) when (e.Code is ErrorCode.ClusterAuthorizationFailed or ErrorCode.UnsupportedVersion)
        {
            var isUnauthorized = e.Code == ErrorCode.ClusterAuthorizationFailed;
            return [new(subject, $"They are not copied. {e.Message}", IsWarning: isUnauthorized)];
        }
    }

    /// <param name="localRules">Null if this cluster has no authorizer.</param>
    /// <param name="allowsWithoutAcl">Whether a resource without any rule is open to all here.</param>
    private static async Task<List<MirrorNote>> CopyRulesAsync(
        MirrorContext context,
        IReadOnlyList<AclRule>? localRules,
        bool allowsWithoutAcl,
        CancellationToken cancellation)
    {
        const string Subject = "access rules";
        var localAdmin = context.Own.Admin;
        if (await context.Source.Admin.FindRulesAsync([new()], cancellation).ConfigureAwait(false)
            is not { } sourceRules)
        {
            return [new(Subject, "The source has no authorizer, so there are none to copy.")];
        }

        if (localRules is null)
        {
            return
            [
                new(Subject, "This cluster has no authorizer, so every client may do everything here. Set authorizer.class.name.", IsWarning: true),
            ];
        }

        var ledger = new Ledger<AclRule>(
            context, CopyKind.Acl, GetKeyParts, ToLedgerValues(sourceRules), ToLedgerValues(localRules));
        var topics = await localAdmin.ListTopicsAsync(includeInternal: true, cancellation).ConfigureAwait(false);
        var guard = new RuleGuard(sourceRules, localRules, ledger.CreatedLocally, allowsWithoutAcl)
        {
            LocalTopics =
            [
                .. topics.Where(topic => !context.Topics.Any(mirrored => mirrored.Id == topic.Id))
                    .Select(topic => topic.Name),
            ],
            MirroredTopics = [.. context.Topics.Select(topic => topic.Name)],
            SwitchedTopics =
            [
                .. context.Topics.Where(topic => topic.State >= MirrorState.Switched).Select(topic => topic.Name),
            ],
        };
        var notes = ledger.Differences.ConvertAll(
            rule => new MirrorNote(RuleText.Of(rule), "It was deleted in this cluster, and stays deleted."));
        if (allowsWithoutAcl)
        {
            notes.Add(
                new(Subject, $"Resources without ACLs are open here, whatever the source does: {AccessPolicy.AllowWithoutRuleSetting}."));
        }

        var changesByObjection = ledger.Changes.ToLookup(change => FindObjection(guard, change));
        notes.AddRange(changesByObjection.Select(changes => changes.Key).OfType<MirrorNote>());
        var allowedChanges = changesByObjection[null];
        var grants = allowedChanges.Where(GrantsPermissions).ToList();
        var revocations = allowedChanges.Where(change => !GrantsPermissions(change)).ToList();

        // Revocations come first. If one fails, the grants wait, since they could allow more than the source does.
        var rejected = await ledger.ApplyAsync(revocations, ApplyChangeAsync, cancellation).ConfigureAwait(false);
        if (rejected.Count == 0)
        {
            rejected = await ledger.ApplyAsync(grants, ApplyChangeAsync, cancellation).ConfigureAwait(false);
        }
        else if (grants.Count > 0)
        {
            notes.Add(
                new(Subject, "Changes that grant permissions wait for those that revoke permissions.", IsWarning: true));
        }

        notes.AddRange(
            rejected.Select(entry => new MirrorNote(RuleText.Of(entry.Key), entry.Error.Message, IsWarning: true)));
        notes.AddRange(sourceRules.Except(ledger.Differences).Select(guard.FindEffectOnOwnTopics).OfType<MirrorNote>());
        notes.AddRange(ledger.Leftovers.Select(rule => DescribeLeftover(rule, allowsWithoutAcl)));
        return notes;

        async Task ApplyChangeAsync(LedgerChange<AclRule> change)
        {
            if (change.Value is null)
            {
                await localAdmin.DeleteRuleAsync(change.Key, cancellation).ConfigureAwait(false);
                return;
            }

            (await localAdmin.CreateAclsAsync([change.Key], cancellation).ConfigureAwait(false)).ThrowIfFailed();
        }

        static Dictionary<AclRule, string> ToLedgerValues(IEnumerable<AclRule> rules) =>
            rules.Distinct().ToDictionary(rule => rule, _ => "present");

        static string?[] GetKeyParts(AclRule rule) =>
            [
                $"{rule.ResourceType:D} {rule.Pattern:D} {rule.Operation:D} {rule.Permission:D}",
                rule.ResourceName,
                rule.Principal,
                rule.Host,
            ];
    }

    private static MirrorNote DescribeLeftover(AclRule rule, bool allowsWithoutAcl)
    {
        var text = "The source has deleted it after the last cutover, so it stays. ";
        if (rule.Permission == AclPermission.Deny)
        {
            text += "It may limit other ACLs. ";
        }

        if (allowsWithoutAcl)
        {
            text += "A resource without any ACL is open to all. ";
        }

        return new MirrorNote(RuleText.Of(rule), $"{text}To delete it: {RuleText.CommandToDelete(rule)}");
    }

    private static MirrorNote? FindObjection(RuleGuard guard, LedgerChange<AclRule> change) =>
        change.Value is null ? guard.FindObjectionToDeleting(change.Key) : guard.FindObjectionToAdding(change.Key);

    /// <summary>Whether a change deletes an ACL that denies, or adds one that allows.</summary>
    private static bool GrantsPermissions(LedgerChange<AclRule> change)
    {
        var isDeletion = change.Value is null;
        var isDenial = change.Key.Permission == AclPermission.Deny;
        return isDeletion == isDenial;
    }

    private static async Task<List<MirrorNote>> CopyQuotasAsync(MirrorContext context, CancellationToken cancellation)
    {
        var source = await ReadQuotasAsync(context.Source.Admin).ConfigureAwait(false);
        var local = await ReadQuotasAsync(context.Own.Admin).ConfigureAwait(false);
        var ledger = new Ledger<(QuotaEntity Entity, string Name)>(
            context,
            CopyKind.Quota,
            key => [key.Entity.User, key.Entity.ClientId, key.Entity.Ip, key.Name],
            source,
            local);
        var rejected = await ledger.ApplyAsync(ledger.Changes, ApplyChangeAsync, cancellation).ConfigureAwait(false);
        var failures = rejected.Select(entry => new MirrorNote(
            FormatSubject(entry.Key.Entity),
            $"{entry.Key.Name} is not copied. {entry.Error.Message}",
            IsWarning: true));
        var differences = ledger.Differences.Select(key => new MirrorNote(
            FormatSubject(key.Entity),
            $"{key.Name} stays as it was set in this cluster. The source has {source[key]}."));
        return [.. failures, .. differences];

        Task ApplyChangeAsync(LedgerChange<(QuotaEntity Entity, string Name)> change)
        {
            double? limit = change.Value is null ? null : double.Parse(change.Value, CultureInfo.InvariantCulture);
            var limits = new Dictionary<string, double?> { [change.Key.Name] = limit };
            return context.Own.Admin.AlterQuotasAsync(change.Key.Entity, limits, cancellation: cancellation);
        }

        async Task<Dictionary<(QuotaEntity Entity, string Name), string>> ReadQuotasAsync(AdminClient admin)
        {
            Dictionary<(QuotaEntity Entity, string Name), string> quotas = [];
            foreach (var (entity, limits) in await admin.DescribeQuotasAsync(cancellation: cancellation)
                .ConfigureAwait(false))
            {
                foreach (var (name, limit) in limits)
                {
                    quotas.Add((entity, name), limit.ToString(CultureInfo.InvariantCulture));
                }
            }

            return quotas;
        }

        static string FormatSubject(QuotaEntity entity) =>
            $"quota of {string.Join(", ", entity.Parts.Select(part => $"{part.Type} {part.Name ?? QuotaEntity.Default}"))}";
    }
}
