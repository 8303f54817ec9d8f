using System.Collections;
using Milena.Sql.Analysis;
using Milena.Sql.Execution;
using Milena.Sql.Formats;
using Milena.Sql.Parsing;
using Milena.Sql.Postgres.Analysis;
using Milena.Sql.Postgres.Parsing;

namespace Milena.Sql.Postgres.Definitions;

/// <summary>Fills in the defaults of a table, and checks its constraints, for the rows of one statement.</summary>
/// <remarks>
/// A row has the table's key columns and then its value columns, with their exact types. Its times keep their
/// microseconds. The uniqueness of the key is not checked here.
/// </remarks>
internal sealed class RowRules
{
    private const string GeneratedKey = "gen_random_uuid()";

    private readonly string _tableName;
    private readonly List<Column> _columns;
    private readonly List<DeclaredColumn> _declarations;
    private readonly List<Compiled?> _defaults;
    private readonly List<Compiled?> _modifiers;
    private readonly List<(string Name, Compiled Condition)> _checks;

    private RowRules(Source table, TableDefinition definition, PgContext context)
    {
        _tableName = PgNames.ToDisplayName(table.Name);
        _columns = [.. table.Keys, .. table.Values];
        var declarationsByName = definition.Columns.ToDictionary(column => column.Name);
        _declarations = _columns.ConvertAll(
            column => declarationsByName.GetValueOrDefault(column.Name)
                ?? new DeclaredColumn(column.Name, IsRequired: true, Default: GeneratedKey));

        var tableContext = new PgContext(new ZonedSession(context.Session, definition.TimeZone), context.Catalog);
        var scope = new Scope(
            _columns.ConvertAll(column => new ScopeColumn(null, PgNames.ToDisplayName(column.Name), column.Type)));
        var compiler = new PgCompiler(scope, tableContext);
        _defaults = [.. _columns.Zip(_declarations, CompileDefault)];
        _modifiers = [.. scope.Columns.Zip(_declarations, CompileModifier)];
        _checks =
        [
            .. definition.Checks.OrderBy(check => check.Name, StringComparer.Ordinal).Select(
                check => (check.Name, compiler.Condition(DefinitionParser.ReadExpression(check.Condition), "CHECK"))),
        ];

        Compiled? CompileDefault(Column column, DeclaredColumn declared)
        {
            if (declared.Default is null)
            {
                return null;
            }

            // A literal means the same time for every writer, whereas current_date follows the writer's zone.
            var value = DefinitionParser.ReadExpression(declared.Default);
            var isLiteral = value is Literal or Cast { Value: Literal };
            var constants = new PgCompiler(new Scope([]), isLiteral ? tableContext : context);
            return constants.Assign(constants.Compile(value), column.Type);
        }

        Compiled? CompileModifier(ScopeColumn column, DeclaredColumn declared)
        {
            var cast = new Cast(new ColumnReference(null, column.Name), column.Type) { Modifier = declared.Modifier };
            return declared.Modifier is null ? null : compiler.Compile(cast);
        }
    }

    /// <returns>Null for a stream or table that has no defaults and constraints, as those of ksqlDB.</returns>
    /// <exception cref="SqlException">A default or a check is invalid.</exception>
    public static RowRules? Of(Source table, PgContext context) =>
        table.Definition is { } definition ? new RowRules(table.WithExactTypes(), definition, context) : null;

    /// <summary>Whether the default is the same for all rows of a statement.</summary>
    public bool HasConstantDefault(string column) => _defaults[IndexOf(column)] is null or { IsConstant: true };

    /// <summary>Fills in the defaults of a new or updated row, rounds and pads its values, and checks it.</summary>
    /// <param name="isGiven">False for each column that the statement leaves out, or gives as DEFAULT.</param>
    /// <exception cref="SqlException">A text is too long, or the row violates NOT NULL or CHECK.</exception>
    public void Complete(object?[] row, IReadOnlyList<bool> isGiven)
    {
        for (var i = 0; i < _columns.Count; i++)
        {
            if (!isGiven[i])
            {
                row[i] = _defaults[i]?.Evaluate([]);
            }

            FitValue(row, i);
        }

        foreach (var (index, declared) in _declarations.Index())
        {
            if (declared.IsRequired && row[index] is null)
            {
                throw SqlError.Of(
                    SqlError.NotNullViolation,
                    $"column \"{PgNames.ToDisplayName(declared.Name)}\" of \"{_tableName}\" must not be null");
            }
        }

        foreach (var (name, condition) in _checks)
        {
            if (condition.Evaluate(row) is false)
            {
                throw SqlError.Of(SqlError.CheckViolation, $"the row fails the check \"{name}\" of \"{_tableName}\"");
            }
        }
    }

    /// <summary>Computes a column's default as it is stored, without the other columns of a row.</summary>
    public object? ComputeStoredDefault(string column)
    {
        var index = IndexOf(column);
        var row = new object?[_columns.Count];
        row[index] = _defaults[index]?.Evaluate([]);
        FitValue(row, index);
        return row[index];
    }

    /// <summary>As in PostgreSQL, only trailing spaces may be cut off.</summary>
    private static bool IsTooLong(object? value, int length) => value switch
    {
        string text => text.Length > length && text.TrimEnd(' ').EnumerateRunes().Count() > length,
        IList items => items.Cast<object?>().Any(item => IsTooLong(item, length)),
        _ => false,
    };

    private int IndexOf(string column) => _columns.FindIndex(candidate => candidate.Name == column);

    private void FitValue(object?[] row, int index)
    {
        if (_declarations[index] is not { Modifier: { } size } declared)
        {
            return;
        }

        if (IsTooLong(row[index], size))
        {
            throw SqlError.Of(
                SqlError.StringDataRightTruncation,
                $"column \"{PgNames.ToDisplayName(declared.Name)}\" of \"{_tableName}\" takes up to {size} characters");
        }

        row[index] = _modifiers[index]!.Evaluate(row);
    }

    /// <summary>The writer's session in the table's time zone, so that a check means the same for all.</summary>
    private sealed class ZonedSession(IPgSession writer, string zone) : IPgSession
    {
        public string User => writer.User;

        public string Database => writer.Database;

        public int ProcessId => writer.ProcessId;

        public TimeZoneInfo Zone { get; } = PgZones.Find(zone);

        public DateTimeOffset TransactionStart => writer.TransactionStart;

        public IEnumerable<string> SettingNames => writer.SettingNames;

        public string? Setting(string name) => writer.Setting(name);

        public void Set(string name, string value, bool isLocal) => writer.Set(name, value, isLocal);
    }
}
