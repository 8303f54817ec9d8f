using System.Text.Json;

namespace Milena.Operations.Records.Conditions;

/// <summary>A member of an object, or an item of an array.</summary>
internal readonly record struct PathStep(string? Name, int Index = -1);

/// <summary>Resolves field paths in a record. The key and the value are each parsed on first access.</summary>
internal sealed class RecordValues(ShownRecord record) : IDisposable
{
    private readonly Dictionary<ShownPart, JsonDocument?> _documents = new(ReferenceEqualityComparer.Instance);

    /// <summary>Whether a path has led into a key or value that could not be decoded.</summary>
    public bool HasAccessedUndecodedPart { get; private set; }

    /// <returns>Null if the value is missing or null.</returns>
    public ConditionValue? Find(IReadOnlyList<PathStep> path) => path[0].Name?.ToLowerInvariant() switch
    {
        "key" or "rowkey" => Find(record.Key, path, stepIndex: 1),
        "value" => Find(record.Value, path, stepIndex: 1),
        "headers" when path.Count == 2 =>
            record.Headers.LastOrDefault(header => header.Name == path[1].Name)?.Value is { } text
                ? ConditionValue.Of(text)
                : null,
        "partition" or "rowpartition" when path.Count == 1 => ConditionValue.Of(record.Partition),
        "offset" or "rowoffset" when path.Count == 1 => ConditionValue.Of(record.Offset),
        "timestamp" or "rowtime" when path.Count == 1 => ConditionValue.Of(record.Time),
        _ => Find(record.Value, path, stepIndex: 0),
    };

    public void Dispose()
    {
        foreach (var document in _documents.Values)
        {
            document?.Dispose();
        }
    }

    private ConditionValue? Find(ShownPart? part, IReadOnlyList<PathStep> path, int stepIndex)
    {
        if (part is null)
        {
            return null;
        }

        HasAccessedUndecodedPart |= part.IsUnread;
        if (stepIndex == path.Count)
        {
            return ConditionValue.Of(part.Text);
        }

        if (!_documents.TryGetValue(part, out var document))
        {
            document = part.IsJson ? part.ParseJson() : null;
            _documents[part] = document;
        }

        if (document is null)
        {
            return null;
        }

        var json = document.RootElement;
        for (; stepIndex < path.Count; stepIndex++)
        {
            var step = path[stepIndex];
            if (step.Name is { } name
                && json.ValueKind == JsonValueKind.Object
                && TryFindProperty(json, name, out var member))
            {
                json = member;
            }
            else if (step.Name is null && json.ValueKind == JsonValueKind.Array && step.Index < json.GetArrayLength())
            {
                json = json[step.Index];
            }
            else
            {
                return null;
            }
        }

        return json.ValueKind switch
        {
            JsonValueKind.Null or JsonValueKind.Undefined => null,
            JsonValueKind.String => ConditionValue.Of(json.GetString()!),
            _ => new ConditionValue(json.GetRawText(), IsNumber: json.ValueKind == JsonValueKind.Number),
        };
    }

    private static bool TryFindProperty(JsonElement json, string name, out JsonElement member)
    {
        if (json.TryGetProperty(name, out member))
        {
            return true;
        }

        // No name matches exactly, so ignore case, as SQL does.
        foreach (var other in json.EnumerateObject())
        {
            if (other.Name.Equals(name, StringComparison.OrdinalIgnoreCase))
            {
                member = other.Value;
                return true;
            }
        }

        return false;
    }
}
