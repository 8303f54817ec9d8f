using System.Net.Http.Json;
using System.Text.Json.Nodes;
using static Milena.Operations.Tests.Reference.ReferencePage;

namespace Milena.Operations.Tests.Reference;

/// <summary>The page of SQL functions, from a server's responses to SHOW FUNCTIONS and DESCRIBE FUNCTION.</summary>
internal static class SqlFunctionPage
{
    public static async Task<ReferencePage> CreateAsync(HttpClient server)
    {
        var functions = (await RunAsync(server, "SHOW FUNCTIONS;"))[0]!["functions"]!.AsArray()
            .Select(function => (Name: (string)function!["name"]!, Section: GetSectionTitle(function))).ToList();
        var described =
            await RunAsync(server, string.Concat(functions.Select(function => $"DESCRIBE FUNCTION {function.Name};")));
        var rows = described.ToDictionary(function => (string)function!["name"]!, function => CreateRow(function!));
        var page = new ReferencePage("SQL functions").Text("""
            These are the functions of [SQL statements](../sql/statements.md), which `SHOW FUNCTIONS` and `DESCRIBE FUNCTION` also list.
            [Pitfalls](../sql/pitfalls.md) has their limits and differences from ksqlDB. PostgreSQL clients have
            [further functions](../sql/postgres-expressions.md).

            `T`, `U`, `K`, `V` and `S` stand for any type, the same one throughout a signature. `ORDERED` is any type that can be sorted, and
            `DECIMAL` any decimal. `(T) => U` is a lambda. A parameter with `...` may be repeated.
            """);
        foreach (var section in functions.GroupBy(function => function.Section)
            .OrderBy(section => section.Key, StringComparer.Ordinal))
        {
            page.Heading(section.Key)
                .Table(["Function", "Description", "Signatures"], section.Select(function => rows[function.Name]));
        }

        return page;
    }

    private static async Task<JsonArray> RunAsync(HttpClient server, string statements)
    {
        using var response =
            await server.PostAsJsonAsync(new Uri("ksql", UriKind.Relative), new JsonObject { ["ksql"] = statements });
        var body = await response.Content.ReadAsStringAsync();
        Assert.True(response.IsSuccessStatusCode, body);
        return JsonNode.Parse(body)!.AsArray();
    }

    private static string GetSectionTitle(JsonNode function) => (string)function["category"]! switch
    {
        "CONVERSIONS" => "Conversion functions",
        "DATE / TIME" => "Date and time functions",
        var category and ("JSON" or "URL") => $"{category} functions",
        var category => $"{category[0]}{category[1..].ToLowerInvariant()} functions",
    };

    private static string[] CreateRow(JsonNode function) =>
    [
        Code((string)function["name"]!),
        Escape((string)function["description"]!),
        string.Join("<br>", function["functions"]!.AsArray().Select(signature => FormatSignature(signature!))),
    ];

    private static string FormatSignature(JsonNode signature)
    {
        var parameters = signature["arguments"]!.AsArray()
            .Select(
                parameter =>
                    $"{parameter!["name"]} {parameter["type"]}{((bool)parameter["isVariadic"]! ? "..." : "")}".Trim());
        // Struct field names are quoted with backticks, which would end the Markdown code span.
        return Code(
            $"({string.Join(", ", parameters)}) → {signature["returnType"]}".Replace(
                "`", "", StringComparison.Ordinal));
    }
}
