using System.Text.Json;

namespace Milena.Connectors.Salesforce;

/// <summary>Writes changes of one operation in one request. Each change succeeds or fails by itself.</summary>
internal sealed class SObjectWriter(SalesforceClient client, SObjectSinkSettings settings, ObjectType type)
{
    /// <summary>Salesforce's limit for the number of records in one request.</summary>
    public const int MaxChanges = 200;

    /// <returns>One entry per change: its error, or null if it succeeded.</returns>
    public async Task<IReadOnlyList<SalesforceException?>> WriteAsync(
        IReadOnlyList<SObjectChange> changes, CancellationToken cancellation)
    {
        var operation = changes[0].Operation;
        if (operation == SObjectOperation.Insert)
        {
            var records = changes.Select(change => CreateBody(change, idField: null, change.Id));
            return await SendAsync(HttpMethod.Post, "composite/sobjects", [.. records], cancellation);
        }

        if (operation == SObjectOperation.Upsert)
        {
            var path = $"composite/sobjects/{type.Name}/{settings.ExternalId}";
            var records = changes.Select(change => CreateBody(change, settings.ExternalId, change.Id));
            return await SendAsync(HttpMethod.Patch, path, [.. records], cancellation);
        }

        var ids = settings.ExternalId switch
        {
            null => changes.ToDictionary(change => change.Id!, change => change.Id!),
            var externalId => await FindIdsAsync(externalId, changes, cancellation),
        };
        var found = changes.Where(change => ids.ContainsKey(change.Id!)).ToList();
        var errors = await UpdateOrDeleteAsync(operation, found, ids, cancellation);
        var errorsByChange = new Dictionary<SObjectChange, SalesforceException?>(
            found.Zip(errors, KeyValuePair.Create), ReferenceEqualityComparer.Instance);
        return [.. changes.Select(GetError)];

        SalesforceException? GetError(SObjectChange change) =>
            errorsByChange.TryGetValue(change, out var error) ? error : CreateNotFoundError(change);
    }

    /// <param name="ids">Maps the id of each change to its Salesforce record id.</param>
    private async ValueTask<IReadOnlyList<SalesforceException?>> UpdateOrDeleteAsync(
        SObjectOperation operation,
        List<SObjectChange> changes,
        Dictionary<string, string> ids,
        CancellationToken cancellation)
    {
        if (changes.Count == 0)
        {
            return [];
        }

        if (operation == SObjectOperation.Update)
        {
            var records = changes.Select(change => CreateBody(change, "id", ids[change.Id!]));
            return await SendAsync(HttpMethod.Patch, "composite/sobjects", [.. records], cancellation);
        }

        var idList = string.Join(',', changes.Select(change => Uri.EscapeDataString(ids[change.Id!])));
        var path = $"composite/sobjects?ids={idList}&allOrNone=false";
        return await SendAsync(HttpMethod.Delete, path, records: null, cancellation);
    }

    private SalesforceException CreateNotFoundError(SObjectChange change) =>
        new(404, "INVALID_CROSS_REFERENCE_KEY", $"There is no {type.Name} whose {settings.ExternalId} is '{change.Id}'.");

    private Dictionary<string, object?> CreateBody(SObjectChange change, string? idField, string? id)
    {
        var body = new Dictionary<string, object?>
        {
            ["attributes"] = new Dictionary<string, string> { ["type"] = type.Name },
        };
        if (idField is not null)
        {
            body[idField] = id;
        }

        foreach (var (name, value) in change.Fields)
        {
            body[name] = value;
        }

        return body;
    }

    private async Task<IReadOnlyList<SalesforceException?>> SendAsync(
        HttpMethod method, string path, IReadOnlyList<object>? records, CancellationToken cancellation)
    {
        Dictionary<string, object>? body = null;
        if (records is not null)
        {
            body = new() { ["allOrNone"] = false, ["records"] = records };
        }

        using var response = await client.CallAsync(method, path, body, cancellation);
        return [.. response.RootElement.EnumerateArray().Select(FindError)];
    }

    private static SalesforceException? FindError(JsonElement result)
    {
        if (result.GetProperty("success").GetBoolean())
        {
            return null;
        }

        var error = result.GetProperty("errors")[0];
        var code = error.GetProperty("statusCode").GetString()!;
        var fields = "";
        if (error.TryGetProperty("fields", out var names) && names.GetArrayLength() > 0)
        {
            fields = $" ({string.Join(", ", names.EnumerateArray())})";
        }

        return new SalesforceException(
            200, code, $"Salesforce refuses the record: {code}: {error.GetProperty("message").GetString()}{fields}");
    }

    /// <summary>
    /// Looks up Salesforce's own ids for updates and deletes, because only upserts accept external ids.
    /// </summary>
    private async Task<Dictionary<string, string>> FindIdsAsync(
        string externalId, IReadOnlyList<SObjectChange> changes, CancellationToken cancellation)
    {
        var isNumber = type.Find(externalId)?.Type is "double" or "int";
        var literals = changes.Select(change => isNumber ? NormalizeNumber(change.Id!) : QuoteString(change.Id!))
            .Distinct();
        var query = $"SELECT Id,{externalId} FROM {type.Name} WHERE {externalId} IN ({string.Join(',', literals)})";
        var path = $"query/?q={Uri.EscapeDataString(query)}";
        using var response = await client.CallAsync(HttpMethod.Get, path, null, cancellation);
        var byExternalId = response.RootElement.GetProperty("records").EnumerateArray()
            .ToLookup(
                record => NormalizeJsonId(record.GetProperty(externalId)),
                record => record.GetProperty("Id").GetString()!,
                StringComparer.OrdinalIgnoreCase);
        var salesforceIds = new Dictionary<string, string>();
        foreach (var id in changes.Select(change => change.Id!).Distinct())
        {
            var normalized = isNumber ? NormalizeNumber(id) : id;
            if (byExternalId.Contains(normalized))
            {
                salesforceIds.Add(id, byExternalId[normalized].First());
            }
        }

        return salesforceIds;
    }

    private static string QuoteString(string text)
    {
        var escaped = text
            .Replace("\\", "\\\\", StringComparison.Ordinal)
            .Replace("'", "\\'", StringComparison.Ordinal);
        return $"'{escaped}'";
    }

    private static string NormalizeJsonId(JsonElement value) =>
        value.ValueKind == JsonValueKind.Number ? NormalizeNumber(value.GetRawText()) : value.ToString();

    /// <summary>Normalizes a number, so that 1 and 1.0 are equal.</summary>
    private static string NormalizeNumber(string text)
    {
        if (!double.TryParse(text, System.Globalization.CultureInfo.InvariantCulture, out var number))
        {
            throw new BatchRejectedException($"'{text}' is no number.");
        }

        return number.ToString("R", System.Globalization.CultureInfo.InvariantCulture);
    }
}
