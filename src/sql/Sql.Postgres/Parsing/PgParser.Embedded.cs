using Milena.Sql.Parsing;

namespace Milena.Sql.Postgres.Parsing;

/// <summary>Parses the parts of queries that INSERT, UPDATE and DELETE contain.</summary>
internal partial class PgParser
{
    /// <summary>The relations that the statement has named so far.</summary>
    protected IReadOnlyList<SourceReference> NamedRelations => _relations;

    /// <returns>A query without branches, which has the named queries of WITH, if any.</returns>
    protected QueryExpression ParseLeadingWith()
    {
        var isRecursive = TryTake("WITH", "RECURSIVE");
        var with = isRecursive || TryTake("WITH") ? ReadSeparated(ParseCommonTableExpression) : [];
        return new QueryExpression(with, Branches: [], OrderBy: [], Limit: null, Offset: null)
        {
            IsRecursive = isRecursive,
        };
    }

    protected QueryExpression ParseEmbeddedQuery() => ParseQueryExpression();

    protected JoinedSources ParseEmbeddedFrom() => ParseFromClause();
}
