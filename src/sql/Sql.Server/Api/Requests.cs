using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Microsoft.AspNetCore.Http;
using Milena.Http;
using Milena.Sql.Parsing;
using Milena.Sql.Server.Running;

namespace Milena.Sql.Server.Api;

/// <summary>
/// The body of <c>POST /ksql</c>, <c>/query</c> and <c>/query-stream</c>. ksqlDB uses different member names for
/// <c>/query-stream</c>; here, every path accepts both sets of names.
/// </summary>
/// <param name="Ksql">One or more statements.</param>
/// <param name="Sql">Another name for <c>ksql</c>.</param>
/// <param name="StreamsProperties">Settings for the statements.</param>
/// <param name="Properties">Another name for <c>streamsProperties</c>.</param>
/// <param name="CommandSequenceNumber">
/// The sequence number of a command that this node must have applied before it runs the request.
/// </param>
internal sealed record KsqlRequest(
    [property: JsonPropertyName("ksql")] string? Ksql,
    [property: JsonPropertyName("sql")] string? Sql,
    [property: JsonPropertyName("streamsProperties")] IReadOnlyDictionary<string, JsonElement>? StreamsProperties,
    [property: JsonPropertyName("properties")] IReadOnlyDictionary<string, JsonElement>? Properties,
    [property: JsonPropertyName("sessionVariables")] IReadOnlyDictionary<string, JsonElement>? Variables,
    [property: JsonPropertyName("commandSequenceNumber")] long? CommandSequenceNumber)
{
    /// <summary>The settings of the request's queries, which do not include its dialect.</summary>
    public Dictionary<string, string> Settings
    {
        get
        {
            var settings = AllProperties;
            settings.Remove(DialectSetting.Name);
            return settings;
        }
    }

    /// <exception cref="SqlException">The request names an unknown dialect.</exception>
    public bool ChoosesPostgres => AllProperties.TryGetValue(DialectSetting.Name, out var dialect)
        && DialectSetting.Normalize(dialect) != DialectSetting.Ksql;

    /// <summary>The statement, with the request's variables substituted.</summary>
    /// <exception cref="SqlException">A variable is not defined.</exception>
    public string Text => StatementTexts.Substitute(Given, ToStringValues(Variables));

    /// <summary>The statement text as the client sent it, before variables are substituted.</summary>
    /// <exception cref="ApiException">There is no statement.</exception>
    public string Given => Ksql ?? Sql
        ?? throw new ApiException(
            ApiException.BadRequest,
            "The request has no statement. It is the member \"ksql\" of the body, or \"sql\".");

    private Dictionary<string, string> AllProperties => ToStringValues(StreamsProperties ?? Properties);

    public PostgresRequest ToPostgresRequest(SqlNode node, UserPermissions rights)
    {
        // Without variables, ${…} is no mistake: it may be part of a string between dollar signs.
        var text = Variables is { Count: > 0 } ? Text : Given;
        return new PostgresRequest(node, rights, text, AllProperties);
    }

    public static Dictionary<string, string> ToStringValues(IReadOnlyDictionary<string, JsonElement>? values) =>
        (values ?? new Dictionary<string, JsonElement>())
            .Where(pair => pair.Value.ValueKind != JsonValueKind.Null)
            .ToDictionary(pair => pair.Key, pair => pair.Value.ToString(), StringComparer.OrdinalIgnoreCase);

    public static Task<KsqlRequest> ReadAsync(HttpContext context) =>
        Requests.ReadAsync(context, RequestJson.Default.KsqlRequest);
}

/// <summary>The body of <c>POST /close-query</c>.</summary>
internal sealed record CloseRequest([property: JsonPropertyName("queryId")] string? QueryId)
{
    public static Task<CloseRequest> ReadAsync(HttpContext context) =>
        Requests.ReadAsync(context, RequestJson.Default.CloseRequest);
}

/// <summary>The body of <c>POST /ksql/terminate</c>.</summary>
/// <param name="Topics">Patterns for the names of topics to delete as well.</param>
internal sealed record TerminateRequest([property: JsonPropertyName("deleteTopicList")] IReadOnlyList<string>? Topics)
{
    public static Task<TerminateRequest> ReadAsync(HttpContext context) =>
        Requests.ReadAsync(context, RequestJson.Default.TerminateRequest);
}

internal static class Requests
{
    /// <exception cref="ApiException">The body is not a valid request of this type.</exception>
    public static async Task<T> ReadAsync<T>(HttpContext context, JsonTypeInfo<T> type)
    {
        try
        {
            return await JsonSerializer.DeserializeAsync(context.Request.Body, type, context.RequestAborted)
                ?? throw new ApiException(
                    ApiException.BadRequest, "The request's body is null. It must be a JSON object.");
        }
        catch (JsonException e)
        {
            throw new ApiException(
                ApiException.BadRequest, $"The request's body cannot be read: {e.InWords(type)}.", e);
        }
    }
}

[JsonSerializable(typeof(KsqlRequest))]
[JsonSerializable(typeof(CloseRequest))]
[JsonSerializable(typeof(TerminateRequest))]
internal sealed partial class RequestJson : JsonSerializerContext;
