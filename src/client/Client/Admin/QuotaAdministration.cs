using Milena.Protocol;

namespace Milena.Client;

/// <summary>
/// What a quota applies to: a user, a client id, both together, or an IP address. Null parts are not part of the
/// entity.
/// </summary>
public sealed record QuotaEntity(string? User = null, string? ClientId = null, string? Ip = null)
{
    /// <summary>Stands for all names that have no quota of their own.</summary>
    public const string Default = "<default>";

    /// <summary>
    /// The entity's components in the protocol's form, in which a null name means the default entity.
    /// </summary>
    internal IEnumerable<(string Type, string? Name)> Parts
    {
        get
        {
            (string Type, string? Name)[] parts = [("user", User), ("client-id", ClientId), ("ip", Ip)];
            return parts
                .Where(part => part.Name is not null)
                .Select(part => (part.Type, part.Name == Default ? null : part.Name));
        }
    }

    internal static QuotaEntity FromParts(IEnumerable<(string Type, string? Name)> parts)
    {
        var names = parts.ToDictionary(part => part.Type, part => part.Name ?? Default);
        return new QuotaEntity(
            names.GetValueOrDefault("user"), names.GetValueOrDefault("client-id"), names.GetValueOrDefault("ip"));
    }
}

/// <summary>Reads and changes the quotas of users and clients.</summary>
public static class QuotaAdministration
{
    extension(AdminClient admin)
    {
        /// <summary>The quotas that are set, by name, such as <c>producer_byte_rate</c>.</summary>
        /// <param name="entity">Limits the list to entities that have these parts; null for all.</param>
        public Task<IReadOnlyDictionary<QuotaEntity, IReadOnlyDictionary<string, double>>> DescribeQuotasAsync(
            QuotaEntity? entity = null, CancellationToken cancellation = default) =>
            admin.Calls.ExecuteSingleAsync<IReadOnlyDictionary<QuotaEntity, IReadOnlyDictionary<string, double>>>(
                "list the quotas",
                admin.Calls.Routes.Any,
                async request =>
                {
                    const sbyte matchExactName = 0;
                    const sbyte matchDefaultEntity = 1;
                    var response = await request.RequestAsync(new DescribeClientQuotasRequest
                    {
                        Components =
                        [
                            .. (entity?.Parts ?? []).Select(part =>
                                new DescribeClientQuotasRequest.ComponentData
                                {
                                    EntityType = part.Type,
                                    MatchType = part.Name is null ? matchDefaultEntity : matchExactName,
                                    Match = part.Name
                                }),
                        ],
                    }).ConfigureAwait(false);
                    var quotas = new Dictionary<QuotaEntity, IReadOnlyDictionary<string, double>>();
                    foreach (var entry in response.Entries ?? [])
                    {
                        var parts = entry.Entity.Select(part => (part.EntityType, part.EntityName));
                        quotas.Add(
                            QuotaEntity.FromParts(parts),
                            entry.Values.ToDictionary(quota => quota.Key, quota => quota.Value));
                    }

                    request.SetResult(key: "", response.ErrorCode, response.ErrorMessage, quotas);
                },
                cancellation);

        /// <summary>Sets some quotas of one entity, and leaves its others as they are.</summary>
        /// <param name="quotas">By name, such as <c>producer_byte_rate</c>; a null value removes the quota.</param>
        /// <exception cref="ClientException">The cluster refuses; nothing is changed then.</exception>
        public Task AlterQuotasAsync(
            QuotaEntity entity,
            IReadOnlyDictionary<string, double?> quotas,
            bool validateOnly = false,
            CancellationToken cancellation = default) =>
            admin.Calls.ExecuteSingleAsync<bool>(
                "change the quotas",
                admin.Calls.Routes.Controller,
                async request =>
                {
                    var parts = entity.Parts.Select(part =>
                        new AlterClientQuotasRequest.EntityData { EntityType = part.Type, EntityName = part.Name });
                    var operations = quotas.Select(quota => new AlterClientQuotasRequest.OpData
                    {
                        Key = quota.Key,
                        Value = quota.Value ?? 0,
                        Remove = quota.Value is null,
                    });
                    var response = await request.RequestAsync(new AlterClientQuotasRequest
                    {
                        ValidateOnly = validateOnly,
                        Entries = [new() { Entity = [.. parts], Ops = [.. operations] }],
                    }).ConfigureAwait(false);
                    var result = response.Entries.Single();
                    request.SetResult(key: "", result.ErrorCode, result.ErrorMessage, value: true);
                },
                cancellation);
    }
}
