using System.Globalization;
using Milena.Client;
using Milena.Model;
using Milena.Operations.Access;

namespace Milena.Operations.Resources;

/// <summary>Exports users, ACLs and quotas, and plans the changes that make them match a resource file.</summary>
internal sealed class AccessResources(ResourceServers servers)
{
    private IReadOnlyList<UserResource> _users = [];
    private IReadOnlyList<AclRule> _rules = [];
    private IReadOnlyList<QuotaResource> _quotas = [];
    private HashSet<string> _superUsers = [];

    private AdminClient Admin => servers.Admin;

    public async Task<IReadOnlyList<UserResource>> ExportUsersAsync(CancellationToken cancellation) =>
    [
        .. (await Admin.DescribeScramUsersAsync(cancellation)).OrderBy(user => user.Key, StringComparer.Ordinal)
            .Select(
                user => new UserResource(
                    user.Key, Given.Withheld, [.. user.Value.Select(credential => credential.Mechanism).Order()]))
    ];

    public async Task<IReadOnlyList<RuleResource>> ExportRulesAsync(Action<string> note, CancellationToken cancellation)
    {
        var rulesByIsUnexportable = (await Admin.FindRulesAsync([new()], cancellation) ?? [])
            .ToLookup(rule => rule is { Pattern: AclPattern.Prefixed, ResourceName: "*" });
        foreach (var rule in rulesByIsUnexportable[true])
        {
            note($"The ACL '{RuleText.Of(rule)}' is left out: in a file, * stands for all names.");
        }

        return [.. rulesByIsUnexportable[false].Select(rule => new RuleResource(rule))];
    }

    public async Task<IReadOnlyList<QuotaResource>> ExportQuotasAsync(CancellationToken cancellation) =>
    [
        .. (await Admin.ListQuotasAsync(cancellation: cancellation)).GroupBy(quota => quota.Entity)
            .Select(
                entity => new QuotaResource(entity.Key, entity.ToDictionary(quota => quota.Name, quota => quota.Value)))
    ];

    public async Task PlanAsync(ResourceSet wanted, ResourcePlan plan, CancellationToken cancellation)
    {
        if (wanted.Users is { } users)
        {
            _users = await ExportUsersAsync(cancellation);
            _superUsers =
            [
                .. (await Admin.ListPoliciesAsync(cancellation)).SelectMany(entry => entry.Policy.SuperUsers),
            ];
            var credentials = await Admin.DescribeScramUsersAsync(cancellation);
            foreach (var user in users)
            {
                await PlanUserAsync(user, credentials.GetValueOrDefault(user.Name) ?? [], plan, cancellation);
            }
        }

        if (wanted.Rules is { } rules)
        {
            await PlanRulesAsync(rules, plan, cancellation);
        }

        if (wanted.Quotas is { } quotas)
        {
            _quotas = await ExportQuotasAsync(cancellation);
            foreach (var quota in quotas)
            {
                await PlanQuotaAsync(quota, plan, cancellation);
            }
        }
    }

    /// <summary>
    /// Plans the deletion of resources that are not in the file. Call it after
    /// <see cref="PlanAsync(ResourceSet, ResourcePlan, CancellationToken)"/>, which loads the existing resources.
    /// </summary>
    public void Prune(ResourceSet wanted, ResourcePlan plan)
    {
        PruneQuotas(wanted, plan);
        PruneUsers(wanted, plan);
        PruneRules(wanted, plan);
    }

    private void PruneQuotas(ResourceSet wanted, ResourcePlan plan)
    {
        foreach (var quota in _quotas.ExceptBy(
            (wanted.Quotas ?? []).Select(resource => resource.Entity), resource => resource.Entity))
        {
            var removals = quota.Limits.ToDictionary(limit => limit.Key, _ => (double?)null);
            plan.Delete(
                "quota",
                FormatEntity(quota.Entity),
                "Its limits end.",
                stop => Admin.AlterQuotasAsync(quota.Entity, removals, cancellation: stop));
        }
    }

    private void PruneUsers(ResourceSet wanted, ResourcePlan plan)
    {
        // Never prune super users: brokers authenticate to each other with them, and operators need one to repair ACLs.
        foreach (var user in _users.Where(user => !_superUsers.Contains($"User:{user.Name}")))
        {
            var userInFile = wanted.Users!.FirstOrDefault(resource => resource.Name == user.Name);
            if (userInFile is null && user.Name == plan.Options.Login)
            {
                NoteKeptForLogin(plan, $"The user {user.Name} is");
            }
            else if (userInFile is null && wanted.Rules is null)
            {
                plan.Delete(
                    "user",
                    user.Name,
                    "It can no longer authenticate, and loses its ACLs.",
                    stop => Admin.DeleteUserAsync(user.Name, stop));
            }
            else if (userInFile is null)
            {
                // The file decides which ACLs stay: the user may now authenticate by certificate or token.
                plan.Delete(
                    "user",
                    user.Name,
                    "It can no longer authenticate.",
                    stop => Admin.DeletePasswordsAsync(user.Name, stop));
            }

            foreach (var mechanism in user.Mechanisms.Except(userInFile?.Mechanisms ?? user.Mechanisms))
            {
                plan.Delete(
                    $"{AccessAdministration.NameOf(mechanism)} password of",
                    user.Name,
                    "It can no longer authenticate with this mechanism.",
                    stop => Admin.DeleteScramPasswordAsync(user.Name, mechanism, stop));
            }
        }
    }

    private void PruneRules(ResourceSet wanted, ResourcePlan plan)
    {
        // Delete the ACLs that permit ACL changes last. This command may depend on one through a group or certificate.
        var rulesInFile = (wanted.Rules ?? []).Select(resource => resource.Rule).ToList();
        var obsoleteByPrincipal = _rules.Except(rulesInFile)
            .OrderBy(UserDeletion.AllowsChangingAcls)
            .GroupBy(rule => rule.Principal)
            .OrderBy(group => group.Any(UserDeletion.AllowsChangingAcls));
        foreach (var rules in obsoleteByPrincipal)
        {
            if (plan.Options.Login is { } login
                && rules.Key == $"User:{login}"
                && !rulesInFile.Exists(rule => rule.Principal == rules.Key))
            {
                NoteKeptForLogin(plan, $"The ACLs of {rules.Key} are");
                continue;
            }

            // Only the brokers know which principal a certificate, a token or a group stands for.
            var loss = rules.Any(UserDeletion.AllowsChangingAcls)
                ? "It loses an ACL that lets it change ACLs. If this command runs as it, you may be locked out."
                : "Its permissions change.";
            plan.Delete(
                "rules of",
                rules.Key,
                loss,
                async stop =>
                {
                    foreach (var rule in rules)
                    {
                        await Admin.DeleteRuleAsync(rule, stop);
                    }
                },
                [.. rules.Select(RuleText.Of)]);
        }
    }

    private static void NoteKeptForLogin(ResourcePlan plan, string what)
    {
        if (plan.Options.Prune)
        {
            plan.AddNote($"{what} not in the file, and not pruned: this command authenticates as that user.");
        }
    }

    private static string FormatEntity(QuotaEntity entity)
    {
        (string Type, string? Name)[] parts =
            [("user", entity.User), ("client-id", entity.ClientId), ("ip", entity.Ip)];
        return string.Join(", ", parts.Where(part => part.Name is not null).Select(part => $"{part.Type} {part.Name}"));
    }

    /// <remarks>
    /// Brokers reveal no password, so a given one is always set. That includes mechanisms that the file does not name,
    /// with which an old password would stay valid.
    /// </remarks>
    private async Task PlanUserAsync(
        UserResource user, IReadOnlyList<ScramCredential> existing, ResourcePlan plan, CancellationToken cancellation)
    {
        List<ScramMechanism> missing = [.. user.Mechanisms.Except(existing.Select(credential => credential.Mechanism))];
        var isRenewal = missing.Count == 0;
        if (isRenewal && user.Password.Text is null && !plan.Options.CountsSecrets)
        {
            return;
        }

        if (!plan.CheckValueAvailable(user, $"password of the user {user.Name}", user.Password, isSet: false))
        {
            return;
        }

        var password = user.Password.Text!;
        var mechanisms = existing.Select(credential => credential.Mechanism).Concat(missing).Order();
        plan.Add(new(
            existing.Count == 0 ? ChangeAction.Create : ChangeAction.Update,
            "user",
            user.Name,
            [$"password for {string.Join(", ", mechanisms.Select(AccessAdministration.NameOf))}"],
            async stop =>
            {
                await Admin.SetPasswordAsync(user.Name, password, missing, stop);
                foreach (var (mechanism, iterations) in existing)
                {
                    await Admin.SetScramPasswordAsync(user.Name, password, mechanism, iterations, stop);
                }
            })
        {
            IsSecretRenewal = isRenewal && !await IsRotatedAsync(),
        });

        async Task<bool> IsRotatedAsync()
        {
            if (plan.Options.IsPasswordRefused is not { } isRefused)
            {
                return false;
            }

            foreach (var credential in existing)
            {
                if (await isRefused(user.Name, credential.Mechanism, password, cancellation))
                {
                    return true;
                }
            }

            return false;
        }
    }

    private async Task PlanRulesAsync(
        IReadOnlyList<RuleResource> wanted, ResourcePlan plan, CancellationToken cancellation)
    {
        var existing = await Admin.FindRulesAsync([new()], cancellation);
        if (existing is null && wanted.Count > 0)
        {
            plan.Reject(wanted[0], "The cluster takes no ACLs: its brokers have no authorizer.class.name.");
            return;
        }

        _rules = existing ?? [];
        // Create Deny ACLs first, so that no user temporarily has more permissions than the file grants.
        var newRules = wanted.Select(resource => resource.Rule)
            .Except(_rules)
            .OrderBy(rule => rule.Permission != AclPermission.Deny);
        foreach (var rules in newRules.GroupBy(rule => (rule.Permission, rule.Principal)))
        {
            foreach (var warning in rules.SelectMany(rule => RuleText.WarningsFor(rule, "'prefixed: true'")))
            {
                plan.AddNote(warning);
            }

            plan.Add(new(
                ChangeAction.Create,
                "rules of",
                rules.Key.Principal,
                [.. rules.Select(RuleText.Of)],
                async stop => (await Admin.CreateAclsAsync(rules, stop)).ThrowIfFailed()));
        }
    }

    private async Task PlanQuotaAsync(QuotaResource quota, ResourcePlan plan, CancellationToken cancellation)
    {
        var name = FormatEntity(quota.Entity);
        var before = _quotas.FirstOrDefault(resource => resource.Entity == quota.Entity)?.Limits;
        var changes = quota.Limits.Where(limit => FindOldLimit(limit.Key) != limit.Value)
            .ToDictionary(limit => limit.Key, limit => (double?)limit.Value);
        foreach (var limit in (before?.Keys ?? [])
            .Except(quota.Limits.Keys)
            .Where(limit => plan.TryPrune($"quota {limit} of {name}")))
        {
            changes[limit] = null;
        }

        if (changes.Count == 0)
        {
            return;
        }

        if (quota.Entity is { User: AccessAdministration.Default } or { ClientId: AccessAdministration.Default })
        {
            plan.AddNote(
                $"The quota of {name} is only for this very name. For all without a quota of their own, write {QuotaEntity.Default}.");
        }

        try
        {
            await Admin.AlterQuotasAsync(quota.Entity, changes, validateOnly: true, cancellation);
        }
        catch (ClientException e) when (e.Code is not (ErrorCode.NetworkException or ErrorCode.RequestTimedOut))
        {
            plan.Reject(quota, e.Message);
        }

        var action = before is null ? ChangeAction.Create : ChangeAction.Update;
        plan.Add(new(
            action,
            "quota",
            name,
            [.. changes.Select(limit => DescribeChange(limit.Key, limit.Value))],
            stop => Admin.AlterQuotasAsync(quota.Entity, changes, cancellation: stop)));

        string DescribeChange(string limit, double? value)
        {
            var from = FindOldLimit(limit) is { } old ? $"{FormatLimit(old)} -> " : "";
            return $"{limit}: {from}{FormatLimit(value)}";
        }

        double? FindOldLimit(string limit) =>
            before is not null && before.TryGetValue(limit, out var value) ? value : null;
        static string FormatLimit(double? value) => value?.ToString(CultureInfo.InvariantCulture) ?? "(none)";
    }
}
