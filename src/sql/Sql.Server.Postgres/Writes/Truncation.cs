namespace Milena.Sql.Server.Postgres.Writes;

/// <summary>Runs TRUNCATE: a tombstone for each key, also for records that queries cannot read.</summary>
internal static class Truncation
{
    private const string Verb = "TRUNCATE";

    public static async Task RunAsync(WriteContext context, Truncate truncate)
    {
        var tables = truncate.Tables.Select(target => context.ResolveTable(target, Verb).Sink).ToList();
        await context.BeginAsync(Verb, readsRows: true);
        foreach (var table in tables.DistinctBy(table => table.Topic))
        {
            var changes = await context.Transaction.BeginChangesAsync(table, context.Cancellation);
            await foreach (var record in context.Reader.ReadAsync(table, key: null, context.Cancellation))
            {
                context.Cancellation.ThrowIfCancellationRequested();
                changes.Delete(record);
            }
        }
    }
}
