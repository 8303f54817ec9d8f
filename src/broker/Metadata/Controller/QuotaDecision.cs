using System.Collections.Immutable;
using Milena.Metadata.Image;
using Milena.Model;
using Milena.Protocol;
using Milena.Security.Quotas;

namespace Milena.Metadata.Controller;

/// <summary>Sets and removes quotas (KIP-546). The changes to one entity are applied atomically.</summary>
public static class AlterClientQuotasDecision
{
    public static Decision Decide(MetadataImage image, AlterClientQuotasRequest request)
    {
        var records = new List<IMessage>();
        var response = new AlterClientQuotasResponse();
        var seen = new HashSet<QuotaEntity>();
        foreach (var entry in request.Entries)
        {
            var (entity, problem) = QuotaEntity.Of(
                [.. entry.Entity.Select(part => (part.EntityType, part.EntityName))]);
            if (problem is null)
            {
                var isFirstMention = seen.Add(entity!);
                problem = isFirstMention
                    ? ValidateChanges(entity!, entry.Ops)
                    : "Each entity must appear at most once.";
            }

            if (problem is null)
            {
                records.AddRange(
                    CreateQuotaRecords(image.Access.Quotas.GetValueOrDefault(entity!), entity!, entry.Ops));
            }

            response.Entries.Add(new()
            {
                ErrorCode = problem is null ? ErrorCode.None : ErrorCode.InvalidRequest,
                ErrorMessage = ErrorText.Clip(problem),
                Entity = entry.Entity.ConvertAll(
                    part => new AlterClientQuotasResponse.EntityData
                    {
                        EntityType = part.EntityType,
                        EntityName = part.EntityName,
                    }),
            });
        }

        return request.ValidateOnly ? Decision.Reject(response) : new Decision(records, response);
    }

    private static string? ValidateChanges(QuotaEntity entity, List<AlterClientQuotasRequest.OpData> changes)
    {
        if (changes.GroupBy(change => change.Key).FirstOrDefault(group => group.Count() > 1) is { } repeated)
        {
            return $"The quota {repeated.Key} stands there twice.";
        }

        return changes.Select(change => QuotaKeys.Check(entity, change.Key, change.Remove ? 0 : change.Value))
            .FirstOrDefault(problem => problem is not null);
    }

    private static IEnumerable<ClientQuotaRecord> CreateQuotaRecords(
        ImmutableSortedDictionary<string, double>? current,
        QuotaEntity entity,
        List<AlterClientQuotasRequest.OpData> changes)
    {
        foreach (var change in changes)
        {
            double? oldValue = current?.TryGetValue(change.Key, out var value) == true ? value : null;
            double? newValue = change.Remove ? null : change.Value;
            if (oldValue == newValue)
            {
                continue;
            }

            yield return new ClientQuotaRecord
            {
                Entity = [.. entity.Parts.Select(
                    part => new ClientQuotaRecord.EntityData { EntityType = part.Type, EntityName = part.Name })],
                Key = change.Key,
                Value = newValue ?? 0,
                Remove = change.Remove,
            };
        }
    }
}
