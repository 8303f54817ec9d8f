using Milena.Sql.Execution;
using Milena.Sql.Server.Recovery;

namespace Milena.Sql.Server.Status;

/// <summary>Finds the rows that depend on a guessed scale or unit, whose change no record would show.</summary>
internal static class GuessedEncodings
{
    /// <returns>Each source that is read, with the one that guesses: itself, or one that feeds it.</returns>
    public static IEnumerable<(Source Read, Source Guessing)> Find(
        IEnumerable<Source> sources, SharedCatalog catalog) =>
        from read in sources
        from input in ListInputs(read, catalog).Prepend(read)
            // A running query keeps the source that it was planned for, which a user may have replaced since.
        let current = catalog.Current.Sources.GetValueOrDefault(input.Name)
        where ListPaths(input).Any() && (current is null || ListPaths(current).Any())
        select (read, input);

    public static IEnumerable<string> ListPaths(Source source) =>
        (source.KeySchema.UncheckedPaths ?? []).Concat(source.ValueSchema.UncheckedPaths ?? []);

    private static IEnumerable<Source> ListInputs(Source read, SharedCatalog catalog) =>
        from writer in catalog.FindWriters(read.Topic)
        from query in catalog.FindUpstream(writer).Append(writer)
        from input in query.Sources
        select input;
}
