using System.Text.RegularExpressions;

namespace Milena.Connectors.ClickHouse;

/// <summary>Checks that a server leaves out an insert whose token it has seen before.</summary>
internal static class Deduplication
{
    public const string TokenSetting = "insert_deduplication_token";

    /// <summary>Makes a table without replicas remember the tokens of its last inserts.</summary>
    public const string TableSetting = $"{LocalWindow} = {WindowSize}";

    private const string LocalWindow = "non_replicated_deduplication_window";
    private const string ReplicatedWindow = "replicated_deduplication_window";
    private const string WindowSize = "10000";

    /// <summary>
    /// The settings of an insert that must be deduplicated. They override the user's, because an asynchronous insert
    /// is not deduplicated by all tables, and may be acknowledged before it is written.
    /// </summary>
    public static string FormatSettings(string token) => $"&async_insert=0&insert_deduplicate=1&{TokenSetting}={token}";

    /// <exception cref="ConnectException">The server has no deduplication tokens.</exception>
    public static async Task CheckServerAsync(ClickHouseServer server, CancellationToken cancellation)
    {
        if (!await server.HasSettingAsync(TokenSetting, cancellation))
        {
            throw CreateError($"{server.Name} lacks {TokenSetting}. Upgrade it to ClickHouse 22.2 or later");
        }

        if (await server.FindSettingAsync("deduplicate_insert", cancellation) == "disable")
        {
            throw CreateError("deduplicate_insert is 'disable'. Enable it");
        }
    }

    /// <returns>Whether the table is replicated.</returns>
    /// <exception cref="ConnectException">The table would store a repeated insert again.</exception>
    public static async Task<bool> CheckTableAsync(
        ClickHouseServer server, string table, CancellationToken cancellation)
    {
        var rows = await server.QueryAsync(
            "SELECT engine, engine_full FROM system.tables "
            + $"WHERE database = {Sql.QuoteString(server.Database)} AND name = {Sql.QuoteString(table)}",
            cancellation);
        if (rows is not [[var engine, var definition]] || !engine.EndsWith("MergeTree", StringComparison.Ordinal))
        {
            throw CreateError($"the table {table} is not of the MergeTree family. Write to such a table");
        }

        var isReplicated = engine.StartsWith("Replicated", StringComparison.Ordinal)
            || engine.StartsWith("Shared", StringComparison.Ordinal);
        var window = isReplicated ? ReplicatedWindow : LocalWindow;
        if (await ReadTableSettingAsync(server, definition, window, cancellation) == "0")
        {
            throw CreateError(
                $"the table {table} does not deduplicate inserts. "
                + $"Run ALTER TABLE {Sql.QuoteName(table)} MODIFY SETTING {window} = {WindowSize}");
        }

        return isReplicated;
    }

    private static async Task<string> ReadTableSettingAsync(
        ClickHouseServer server, string definition, string name, CancellationToken cancellation)
    {
        var own = Regex.Match(definition, $@"\b{name} = '?(\d+)");
        if (own.Success)
        {
            return own.Groups[1].Value;
        }

        var defaults = await server.QueryAsync(
            $"SELECT value FROM system.merge_tree_settings WHERE name = '{name}'", cancellation);
        return defaults is [[var value]] ? value : "0";
    }

    private static ConnectException CreateError(string causeAndFix) => new(
        $"Records cannot be written exactly once, because {causeAndFix}, "
        + $"or set {ClickHouseSinkConnector.ExactlyOnce}=false.");
}
