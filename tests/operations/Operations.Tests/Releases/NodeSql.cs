using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;
using Milena.Support;
using Npgsql;

namespace Milena.Operations.Tests.Releases;

/// <summary>Runs SQL on a fixture's node: ksqlDB's dialect over HTTP, and PostgreSQL's at its port.</summary>
internal static class NodeSql
{
    extension(FixtureNode node)
    {
        public Task<JsonNode> ExecuteKsqlAsync(string statements) =>
            node.CallAsync(HttpMethod.Post, $"{node.Sql}/ksql", new JsonObject { ["ksql"] = statements });

        public async Task<List<JsonNode>> ListQueriesAsync() =>
            [.. (await node.ExecuteKsqlAsync("SHOW QUERIES;"))[0]!["queries"]!.AsArray().OfType<JsonNode>()];

        /// <returns>The sorted rows, or the error, as while the query rebuilds.</returns>
        public async Task<string[]> QueryKsqlAsync(string query)
        {
            try
            {
                var request = new JsonObject { ["sql"] = $"{query};" };
                var response = await node.CallAsync(HttpMethod.Post, $"{node.Sql}/query-stream", request);
                var rows = response.AsArray().OfType<JsonArray>();
                return [.. rows.Select(row => string.Join(' ', row.Select(FormatCell))).Order(StringComparer.Ordinal)];
            }
            catch (HttpRequestException error)
            {
                return [error.Message];
            }
        }

        /// <returns>The sorted rows of the first statement.</returns>
        public async Task<string[]> ExecutePostgresAsync(string statement)
        {
            var settings = new NpgsqlDataSourceBuilder(
                $"Host={node.PostgresAddress};Username={FixtureNode.Operator};Password={FixtureNode.Password};"
                + "Pooling=false;SSL Mode=Disable;GSS Encryption Mode=Disable;Timeout=0;Command Timeout=0");
            await using var server = settings.ConfigureTypeLoading(types => types.EnableTypeLoading(false)).Build();
            await using var command = server.CreateCommand(statement);
            command.AllResultTypesAreUnknown = true;
            await using var reader = await command.ExecuteReaderAsync(Wait.Token());
            List<string> rows = [];
            while (await reader.ReadAsync())
            {
                var cells = Enumerable.Range(0, reader.FieldCount)
                    .Select(column => reader.IsDBNull(column) ? "null" : reader.GetString(column));
                rows.Add(string.Join(' ', cells));
            }

            return [.. rows.Order(StringComparer.Ordinal)];
        }

        /// <returns>The sorted rows, or the error, as while a view rebuilds.</returns>
        public async Task<string[]> QueryPostgresAsync(string query)
        {
            try
            {
                return await node.ExecutePostgresAsync(query);
            }
            catch (PostgresException error)
            {
                return [error.Message];
            }
        }
    }

    /// <summary>Numbers lose their trailing zeros, and no other digit.</summary>
    private static string FormatCell(JsonNode? cell) => cell?.GetValueKind() == JsonValueKind.Number
        ? ((decimal)cell).ToString("G29", CultureInfo.InvariantCulture)
        : JsonText.Format(cell);
}
