using System.Text.Json;

namespace Milena.Connectors.Salesforce;

/// <summary>Writes changes of one operation in one request. Each change succeeds or fails by itself.</summary>
internal sealed class SObjectWriter(SalesforceClient client, SObjectSinkSettings settings, ObjectType type)
{
    /// <summary>Salesforce takes no more in one request.</summary>
    public const int MaxChanges = 200;

    /// <returns>The error of each change; null where it has been written.</returns>
    public async Task<IReadOnlyList<SalesforceException?>> WriteAsync(IReadOnlyList<SObjectChange> changes, CancellationToken cancellation)
    {
        var operation = changes[0].Operation;
        if (operation is SObjectOperation.Insert or SObjectOperation.Upsert)
        {
            var path = operation == SObjectOperation.Insert ? "composite/sobjects" : $"composite/sobjects/{type.Name}/{settings.ExternalId}";
            return await SendAsync(
                operation == SObjectOperation.Insert ? HttpMethod.Post : HttpMethod.Patch, path,
                [.. changes.Select(change => Body(change, operation == SObjectOperation.Upsert ? settings.ExternalId : null, change.Id))],
                cancellation);
        }

        var ids = settings.ExternalId is null
            ? changes.ToDictionary(change => change.Id!, change => change.Id!)
            : await FindIdsAsync(settings.ExternalId, changes, cancellation);
        var found = changes.Where(change => ids.ContainsKey(change.Id!)).ToList();
        var errors = found.Count == 0 ? [] : operation == SObjectOperation.Update
            ? await SendAsync(HttpMethod.Patch, "composite/sobjects", [.. found.Select(change => Body(change, "id", ids[change.Id!]))], cancellation)
            : await SendAsync(
                HttpMethod.Delete,
                $"composite/sobjects?ids={string.Join(',', found.Select(change => Uri.EscapeDataString(ids[change.Id!])))}&allOrNone=false",
                null,
                cancellation);
        var byChange = new Dictionary<SObjectChange, SalesforceException?>(
            found.Zip(errors, KeyValuePair.Create), ReferenceEqualityComparer.Instance);
        return
        [
            .. changes.Select(
                change => byChange.TryGetValue(change, out var error)
                    ? error
                    : new SalesforceException(
                        404, "INVALID_CROSS_REFERENCE_KEY", $"There is no {type.Name} whose {settings.ExternalId} is '{change.Id}'."))
        ];
    }

    private Dictionary<string, object?> Body(SObjectChange change, string? idField, string? id)
    {
        var body = new Dictionary<string, object?> { ["attributes"] = new Dictionary<string, string> { ["type"] = type.Name } };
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
        using var response = await client.CallAsync(
            method, path, records is null ? null : new Dictionary<string, object> { ["allOrNone"] = false, ["records"] = records }, cancellation);
        return [.. response.RootElement.EnumerateArray().Select(ErrorOf)];
    }

    private static SalesforceException? ErrorOf(JsonElement result)
    {
        if (result.GetProperty("success").GetBoolean())
        {
            return null;
        }

        var error = result.GetProperty("errors")[0];
        var code = error.GetProperty("statusCode").GetString()!;
        var fields = error.TryGetProperty("fields", out var names) && names.GetArrayLength() > 0
            ? $" ({string.Join(", ", names.EnumerateArray())})"
            : "";
        return new SalesforceException(200, code, $"Salesforce refuses the record: {code}: {error.GetProperty("message").GetString()}{fields}");
    }

    /// <summary>Looks up Salesforce's own ids for updates and deletes, because only upserts accept external ids.</summary>
    private async Task<Dictionary<string, string>> FindIdsAsync(
        string externalId, IReadOnlyList<SObjectChange> changes, CancellationToken cancellation)
    {
        var isNumber = type.Find(externalId)?.Type is "double" or "int";
        var wanted = changes.Select(
            change => isNumber
                ? NumberOf(change.Id!)
                : $"'{change.Id!.Replace("\\", "\\\\", StringComparison.Ordinal).Replace("'", "\\'", StringComparison.Ordinal)}'").Distinct();
        using var response = await client.CallAsync(
            HttpMethod.Get,
            $"query/?q={Uri.EscapeDataString($"SELECT Id,{externalId} FROM {type.Name} WHERE {externalId} IN ({string.Join(',', wanted)})")}",
            null,
            cancellation);
        var byExternalId = response.RootElement.GetProperty("records").EnumerateArray()
            .ToLookup(
                record => TextOf(record.GetProperty(externalId)), record => record.GetProperty("Id").GetString()!, StringComparer.OrdinalIgnoreCase);
        return changes.Select(change => change.Id!).Distinct().Where(id => byExternalId.Contains(isNumber ? NumberOf(id) : id))
            .ToDictionary(id => id, id => byExternalId[isNumber ? NumberOf(id) : id].First());
    }

    private static string TextOf(JsonElement value) => value.ValueKind == JsonValueKind.Number ? NumberOf(value.GetRawText()) : value.ToString();

    /// <summary>Normalizes a number, so that 1 and 1.0 are equal.</summary>
    private static string NumberOf(string text)
    {
        if (!double.TryParse(text, System.Globalization.CultureInfo.InvariantCulture, out var number))
        {
            throw new BatchRejectedException($"'{text}' is no number.");
        }

        return number.ToString("R", System.Globalization.CultureInfo.InvariantCulture);
    }
}
