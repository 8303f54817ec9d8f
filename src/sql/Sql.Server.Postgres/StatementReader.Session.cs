using Milena.Sql.Parsing;
using Milena.Sql.Postgres.Parsing;
using static Milena.Sql.Server.Postgres.PgStatement;

namespace Milena.Sql.Server.Postgres;

/// <summary>Parses LOCK, COMMIT, ROLLBACK, and the forms of SET that have special syntax.</summary>
internal sealed partial class StatementReader
{
    /// <summary>
    /// The number of characters of a statement's text that a session retains. They are not counted in the memory
    /// budget.
    /// </summary>
    private const int MaxRetainedTextLength = 16_384;

    /// <remarks>
    /// Milena has no table locks. It accepts the three weak modes that PostgreSQL acquires implicitly for SELECT and
    /// INSERT. Ignoring them is safe, because they conflict only with stronger modes, which are rejected here.
    /// </remarks>
    private LockTables ReadLock()
    {
        SkipOptional("TABLE");
        var tables = ReadSeparated(() =>
        {
            SkipOptional("ONLY");
            var table = ReadRelationName();
            SkipOptional("*");
            var schema = table.Schema is null ? "" : PgNames.QuoteIfNeeded(table.Schema) + ".";
            return new Pull(ParseSelect($"TABLE {schema}{PgNames.QuoteIfNeeded(table.Name)}"));
        });
        if (!TryTake("IN") || !TryTakeWeakLockMode())
        {
            throw CreateError(
                SqlError.FeatureNotSupported,
                "a lock that keeps other sessions out is not supported; LOCK takes only ACCESS SHARE, ROW SHARE and ROW EXCLUSIVE");
        }

        Expect("MODE");
        SkipOptional("NOWAIT");
        return new LockTables(tables);
    }

    private bool TryTakeWeakLockMode() =>
        TryTake("ACCESS", "SHARE") || TryTake("ROW", "SHARE") || TryTake("ROW", "EXCLUSIVE");

    private Finish ReadFinish(bool commits)
    {
        if (Current.Is("PREPARED"))
        {
            throw CreateUnsupportedError("a two-phase commit");
        }

        return new Finish(commits) { Chains = !TryTake("AND", "NO", "CHAIN") && TryTake("AND", "CHAIN") };
    }

    /// <summary>
    /// Parses SET CONSTRAINTS as a no-op, because no constraint is deferrable.
    /// </summary>
    private Nothing ReadSetConstraints()
    {
        if (!TryTake("ALL"))
        {
            ReadSeparated(ReadRelationName);
        }

        ExpectOneOf("DEFERRED", "IMMEDIATE");
        return new Nothing("SET CONSTRAINTS");
    }

    /// <summary>Parses <c>INTERVAL '+02:00' HOUR TO MINUTE</c> into a value for the <c>TimeZone</c> setting.</summary>
    private string ReadZoneOffset()
    {
        if (ParseExpression() is not Cast { Value: Literal { Value: string offset } })
        {
            throw Wrong();
        }

        return $"interval '{offset}'";
    }
}
