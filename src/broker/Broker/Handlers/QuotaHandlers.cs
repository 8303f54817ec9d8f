using Milena.Model;
using Milena.Network;
using Milena.Protocol;
using Milena.Security;
using Milena.Security.Quotas;

namespace Milena.Broker.Handlers;

/// <summary>Lists the quotas of the entities that match a filter (KIP-546).</summary>
public sealed class DescribeClientQuotasHandler(BrokerContext broker) : GuardedApiHandler<DescribeClientQuotasRequest>(
    ApiKey.DescribeClientQuotas, new(0, 1), [new(Operation.DescribeConfigs, ResourceType.Cluster)])
{
    private const sbyte MatchExactName = 0;
    private const sbyte MatchDefaultEntity = 1;
    private const sbyte MatchAnyName = 2;

    protected override ValueTask<IResponseMessage?> HandleAsync(
        RequestContext context, DescribeClientQuotasRequest request)
    {
        var (error, message) = ValidateFilter(request.Components);
        if (error != ErrorCode.None)
        {
            return ResponseTo(new DescribeClientQuotasResponse
            {
                ErrorCode = error,
                ErrorMessage = ErrorText.Clip(message),
                Entries = null,
            });
        }

        var entries = broker.Image.Access.Quotas
            .Where(quota => MatchesFilter(request, quota.Key))
            .OrderBy(quota => quota.Key.ToString(), StringComparer.Ordinal)
            .Select(quota => DescribeEntity(quota.Key, quota.Value));
        return ResponseTo(new DescribeClientQuotasResponse { Entries = [.. entries] });
    }

    private static DescribeClientQuotasResponse.EntryData DescribeEntity(
        QuotaEntity entity, IEnumerable<KeyValuePair<string, double>> quotas)
    {
        var entry = new DescribeClientQuotasResponse.EntryData();
        foreach (var part in entity.Parts)
        {
            entry.Entity.Add(new() { EntityType = part.Type, EntityName = part.Name });
        }

        foreach (var quota in quotas)
        {
            entry.Values.Add(new() { Key = quota.Key, Value = quota.Value });
        }

        return entry;
    }

    protected override IResponseMessage Reject(DescribeClientQuotasRequest request, short version, ErrorCode error) =>
        new DescribeClientQuotasResponse
        {
            ErrorCode = error,
            ErrorMessage = RequestAuthorization.Explain(error),
            Entries = null,
        };

    private static bool MatchesFilter(DescribeClientQuotasRequest request, QuotaEntity entity)
    {
        var parts = entity.Parts.ToDictionary(part => part.Type, part => part.Name);
        if (request.Strict && parts.Count != request.Components.Count)
        {
            return false;
        }

        foreach (var component in request.Components)
        {
            if (!parts.TryGetValue(component.EntityType, out var name))
            {
                return false;
            }

            if (component.MatchType != MatchAnyName && name != component.Match)
            {
                return false;
            }
        }

        return true;
    }

    private static (ErrorCode Error, string? Message) ValidateFilter(
        List<DescribeClientQuotasRequest.ComponentData> components)
    {
        foreach (var component in components)
        {
            if (component.EntityType.Length == 0)
            {
                return (ErrorCode.InvalidRequest, "The type of an entity cannot be empty.");
            }

            if (component.EntityType is not (QuotaEntity.UserType or QuotaEntity.ClientIdType or QuotaEntity.IpType))
            {
                return (ErrorCode.UnsupportedVersion,
                    $"There are quotas for a user, a client-id or an ip, and none for '{component.EntityType}'.");
            }

            var isValidMatch = component.MatchType switch
            {
                MatchExactName => component.Match is not null,
                MatchDefaultEntity or MatchAnyName => component.Match is null,
                _ => false,
            };
            if (!isValidMatch)
            {
                return (
                    ErrorCode.InvalidRequest,
                    $"A {component.EntityType} is given by its name (match type 0), or without one as the default (1) or as any (2).");
            }
        }

        var types = components.ConvertAll(component => component.EntityType);
        if (types.Distinct().Count() != types.Count)
        {
            return (ErrorCode.InvalidRequest, "Each type of entity must appear at most once.");
        }

        if (types.Count > 1 && types.Contains(QuotaEntity.IpType))
        {
            return (ErrorCode.InvalidRequest, "A quota for an ip has no other part.");
        }

        return (ErrorCode.None, null);
    }
}

/// <summary>Sets and removes quotas, through the controller (KIP-546).</summary>
public sealed class AlterClientQuotasHandler(BrokerContext broker) : ForwardingHandler<AlterClientQuotasRequest>(
    broker, ApiKey.AlterClientQuotas, new(0, 1), [new(Operation.AlterConfigs, ResourceType.Cluster)])
{
    protected override AlterClientQuotasResponse Failed(
        AlterClientQuotasRequest request, ErrorCode error, string? message) => new()
        {
            Entries = request.Entries.ConvertAll(entry => new AlterClientQuotasResponse.EntryData
            {
                ErrorCode = error,
                ErrorMessage = message,
                Entity = entry.Entity.ConvertAll(
                    part => new AlterClientQuotasResponse.EntityData
                    {
                        EntityType = part.EntityType,
                        EntityName = part.EntityName,
                    }),
            }),
        };
}
