using Milena.Client;
using Milena.Model;
using Milena.Security.Rules;
using QuotaKeys = Milena.Security.Quotas.QuotaKeys;

namespace Milena.Operations.Access;

/// <summary>One quota that is set.</summary>
/// <param name="Name">Such as <c>producer_byte_rate</c>.</param>
public sealed record Quota(QuotaEntity Entity, string Name, double Value);

/// <summary>A user who has a SCRAM password, or who appears in an ACL or in <c>super.users</c>.</summary>
/// <param name="Name">The name as formatted by <see cref="RuleText.UserOf"/>.</param>
/// <param name="Mechanisms">The SCRAM mechanisms for which the user has a password.</param>
/// <param name="Rules">The number of ACLs for the user.</param>
public sealed record KnownUser(string Name, IReadOnlyList<ScramMechanism> Mechanisms, int Rules, bool IsSuper);

/// <summary>ACL, user and quota operations shared by the console and the command line.</summary>
public static class AccessAdministration
{
    /// <summary>The name that selects the default quota, which applies to entities without their own.</summary>
    public const string Default = "default";

    public static IReadOnlyList<ScramMechanism> Mechanisms { get; } = [ScramMechanism.Sha256, ScramMechanism.Sha512];

    public static string NameOf(ScramMechanism mechanism) => mechanism switch
    {
        ScramMechanism.Sha256 => "SCRAM-SHA-256",
        ScramMechanism.Sha512 => "SCRAM-SHA-512",
        _ => "unknown",
    };

    /// <summary>Creates a quota entity from user input, in which "default" selects the default quota.</summary>
    public static QuotaEntity EntityOf(string? user, string? clientId, string? ip)
    {
        return new QuotaEntity(ResolveDefault(user), ResolveDefault(clientId), ResolveDefault(ip));

        static string? ResolveDefault(string? name) => name is Default ? QuotaEntity.Default : name;
    }

    /// <summary>The names of the quotas that an entity can have.</summary>
    public static IReadOnlyList<string> QuotasOf(QuotaEntity entity)
    {
        if (entity.Ip is not null)
        {
            return [QuotaKeys.ConnectionCreationRate];
        }

        return
        [
            QuotaKeys.ProducerByteRate,
            QuotaKeys.ConsumerByteRate,
            QuotaKeys.RequestPercentage,
            QuotaKeys.ControllerMutationRate,
        ];
    }

    /// <summary>Warns about names that contain <c>*</c>, which is not a wildcard in quotas.</summary>
    public static IEnumerable<string> WarningsFor(QuotaEntity entity) =>
        new[] { entity.User, entity.ClientId }.Where(name => name?.Contains('*') == true).Select(name =>
            $"The * in '{name}' is no wildcard: the quota is only for this very name. For all without a quota of their own, write '{Default}'.");

    extension(AdminClient admin)
    {
        /// <summary>The rules that match any of the filters, ordered by principal and resource.</summary>
        public async Task<IReadOnlyList<AclRule>> ListRulesAsync(
            IEnumerable<AclFilter> filters, CancellationToken cancellation = default)
        {
            var found = await Task.WhenAll(filters.Select(filter => admin.DescribeAclsAsync(filter, cancellation)))
                .ConfigureAwait(false);
            return
            [
                .. found.SelectMany(rules => rules).Distinct()
                    .OrderBy(rule => rule.Principal, StringComparer.Ordinal)
                    .ThenBy(rule => rule.ResourceType)
                    .ThenBy(rule => rule.ResourceName, StringComparer.Ordinal)
                    .ThenBy(rule => rule.Operation)
            ];
        }

        /// <summary>As <c>ListRulesAsync</c>, but null where the cluster has no authorizer.</summary>
        public async Task<IReadOnlyList<AclRule>?> FindRulesAsync(
            IEnumerable<AclFilter> filters, CancellationToken cancellation = default)
        {
            try
            {
                return await admin.ListRulesAsync(filters, cancellation).ConfigureAwait(false);
            }
            catch (ClientException e) when (e.Code == ErrorCode.SecurityDisabled)
            {
                return null;
            }
        }

        /// <summary>Deletes this rule and no other.</summary>
        public async Task DeleteRuleAsync(AclRule rule, CancellationToken cancellation = default)
        {
            var filter = new AclFilter(
                rule.ResourceType, rule.ResourceName, rule.Principal, rule.Operation, rule.Permission, rule.Pattern,
                rule.Host);
            var results = await admin.DeleteAclsAsync([filter], cancellation).ConfigureAwait(false);
            results.ThrowIfFailed();
        }

        /// <summary>Whether brokers may leave resources of a type out of the lists that this client gets.</summary>
        /// <remarks>Sends no request that could be denied, since a denial would appear in the audit log.</remarks>
        public async Task<bool> MayHideAsync(AclResourceType type, CancellationToken cancellation = default)
        {
            var cluster = await admin.DescribeClusterAsync(
                includeAuthorizedOperations: true, cancellation: cancellation).ConfigureAwait(false);
            if (cluster.AuthorizedOperations is not { } allowed)
            {
                return false;
            }

            if (!allowed.Contains(AclOperation.Describe))
            {
                return true;
            }

            // A client that may describe the cluster sees all groups. Topics and transactional ids need rights of their
            // own.
            if (type == AclResourceType.Group
                || await admin.FindRulesAsync([new(AclResourceType.Cluster)], cancellation).ConfigureAwait(false)
                    is not { } rules)
            {
                return false;
            }

            // A client cannot query its own principal. Infer that it is a super user if it has ClusterAction although
            // no ACL or setting grants that.
            var isSuper = allowed.Contains(AclOperation.ClusterAction)
                && !rules.Any(
                    rule => rule is
                    {
                        Permission: AclPermission.Allow,
                        Operation: AclOperation.All or AclOperation.ClusterAction,
                    })
                && await admin.ListPoliciesAsync(cancellation).ConfigureAwait(false)
                    is [{ Policy.AllowWithoutRule: false }, ..];
            return !isSuper;
        }

        /// <summary>
        /// Reads the authorization settings of each broker that shows them to this client, ordered by broker id.
        /// </summary>
        public async Task<IReadOnlyList<(int Broker, AccessPolicy Policy)>> ListPoliciesAsync(
            CancellationToken cancellation = default)
        {
            var cluster = await admin.DescribeClusterAsync(
                includeAuthorizedOperations: true, cancellation: cancellation).ConfigureAwait(false);
            if (cluster.AuthorizedOperations?.Contains(AclOperation.DescribeConfigs) == false)
            {
                return [];
            }

            var ids = cluster.Brokers.Select(broker => broker.Id).Order().ToList();
            var described = await admin.DescribeConfigsAsync(
                [.. ids.Select(id => ConfigResource.Broker(id))],
                [AccessPolicy.SuperUsersSetting, AccessPolicy.AllowWithoutRuleSetting, AccessPolicy.AuditTopicSetting],
                cancellation: cancellation).ConfigureAwait(false);
            return
            [
                .. ids.Select(id => (Id: id, Settings: described.Values.GetValueOrDefault(ConfigResource.Broker(id))))
                    // Skip brokers that hide these values. Apache Kafka treats every setting that the broker itself
                    // does not define as sensitive.
                    .Where(broker => broker.Settings?.Values.Any(setting => setting.IsSensitive) == false)
                    .Select(broker => (broker.Id, ParsePolicy(broker.Settings!)))
            ];
        }

        /// <summary>All users that the cluster knows of, ordered by name.</summary>
        public async Task<IReadOnlyList<KnownUser>> ListUsersAsync(CancellationToken cancellation = default)
        {
            var passwords = (await admin.DescribeScramUsersAsync(cancellation).ConfigureAwait(false))
                .ToDictionary(user => $"User:{user.Key}",
                    user => (Name: user.Key,
                        Mechanisms: user.Value.Select(credential => credential.Mechanism).ToList()));
            var rules = (await admin.FindRulesAsync([new()], cancellation).ConfigureAwait(false) ?? [])
                .ToLookup(rule => rule.Principal);
            var superUsers = (await admin.ListPoliciesAsync(cancellation).ConfigureAwait(false))
                .SelectMany(entry => entry.Policy.SuperUsers)
                .ToHashSet();
            var principals = passwords.Keys
                .Union(rules.Select(group => group.Key))
                .Union(superUsers)
                .Except([AccessRule.Everyone, AccessRule.EveryMember]);
            return [.. principals.Select(DescribeUser).OrderBy(user => user.Name, StringComparer.Ordinal)];

            KnownUser DescribeUser(string principal)
            {
                var (name, mechanisms) = passwords.GetValueOrDefault(principal, (RuleText.UserOf(principal), []));
                return new KnownUser(name, mechanisms, rules[principal].Count(), superUsers.Contains(principal));
            }
        }

        /// <summary>Adds a user, or changes its password.</summary>
        /// <param name="mechanisms">Null for all.</param>
        public async Task SetPasswordAsync(
            string user,
            string password,
            IReadOnlyList<ScramMechanism>? mechanisms = null,
            CancellationToken cancellation = default)
        {
            foreach (var mechanism in mechanisms ?? Mechanisms)
            {
                await admin.SetScramPasswordAsync(user, password, mechanism, cancellation: cancellation)
                    .ConfigureAwait(false);
            }
        }

        /// <param name="entity">Limits the list to entities that have these parts; null for all.</param>
        public async Task<IReadOnlyList<Quota>> ListQuotasAsync(
            QuotaEntity? entity = null, CancellationToken cancellation = default) =>
        [
            .. (await admin.DescribeQuotasAsync(entity, cancellation).ConfigureAwait(false))
                .SelectMany(pair => pair.Value.Select(quota => new Quota(pair.Key, quota.Key, quota.Value)))
                .OrderBy(quota => $"{quota.Entity}", StringComparer.Ordinal)
                .ThenBy(quota => quota.Name, StringComparer.Ordinal)
        ];
    }

    private static AccessPolicy ParsePolicy(IReadOnlyDictionary<string, ConfigEntry> settings) => new(
        AccessPolicy.SuperUsersIn(settings.GetValueOrDefault(AccessPolicy.SuperUsersSetting)?.Value ?? ""),
        settings.GetValueOrDefault(AccessPolicy.AllowWithoutRuleSetting)?.Value == "true",
        settings.GetValueOrDefault(AccessPolicy.AuditTopicSetting)?.Value is { Length: > 0 } topic ? topic : null);
}
