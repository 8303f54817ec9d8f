using System.Buffers;
using System.Text;
using Milena.Sql.Execution;
using Milena.Sql.Formats;
using Milena.Sql.Parsing;
using Milena.Sql.Postgres.Parsing;

namespace Milena.Sql.Postgres.Definitions;

/// <summary>Checks the columns and constraints of CREATE TABLE and ADD COLUMN, and builds the table.</summary>
internal static class TableBuilder
{
    private const int MaxColumns = 1600;

    /// <summary>The generated key of a table without a primary key.</summary>
    private const string RowId = "ROWID";

    private static readonly SqlType[] KafkaKeyTypes =
    [
        PgTypes.Smallint, SqlType.Integer, SqlType.Bigint, SqlType.String, PgTypes.Varchar, PgTypes.Uuid, SqlType.Bytes,
    ];

    /// <summary>The types whose equal values have equal bytes, besides numerics and characters with a size.</summary>
    private static readonly SqlType[] KeyTypes =
        [.. KafkaKeyTypes, SqlType.Boolean, SqlType.Date, SqlType.Time, SqlType.Timestamp, PgTypes.TimestampTz];

    private static readonly SqlType[] ColumnTypes =
        [.. KeyTypes, PgTypes.Real, SqlType.Double, PgTypes.Bpchar, PgTypes.Interval, PgTypes.Json, PgTypes.Jsonb];

    /// <param name="name">The table's name in the catalog.</param>
    /// <returns>A table without a topic.</returns>
    /// <exception cref="SqlException">The statement is invalid.</exception>
    public static Source Create(CreateTable create, string name, PgContext context)
    {
        var columns = create.Columns.Select(ToColumn).ToList();
        var keys = create.Key is null ? [CreateRowId(columns)] : FindKeyColumns(create);
        var declared = create.Columns.Zip(columns, (clause, column) => Declare(clause, keys.Contains(column)));
        var definition = new TableDefinition(
            [.. declared], NameChecks(create), context.Session.Setting("TimeZone")!, create.Key?.Name);
        var values = columns.FindAll(column => !keys.Contains(column));
        CheckNamesDiffer(columns);
        var table = Build(new Source(name, IsTable: true, Topic: "", [], []), keys, values, definition);

        // Compiling the defaults and checks finds their errors.
        RowRules.Of(table, context);
        return table with { KeyFormat = ChooseKeyFormat(keys), Text = create.Text };
    }

    /// <exception cref="SqlException">The column is invalid, or has no value for the existing rows.</exception>
    public static Source AddColumn(Source table, ColumnClause clause, PgContext context)
    {
        var column = ToColumn(clause);
        var declared = Declare(clause, isKey: false);
        var (keys, values, _) = table.Exact!;
        CheckNamesDiffer([.. keys, .. values, column]);
        var rules = RowRules.Of(WithColumn(declared), context)!;
        if (!rules.HasConstantDefault(column.Name))
        {
            throw SqlError.Of(
                SqlError.FeatureNotSupported, "the DEFAULT of an added column must be the same for all existing rows");
        }

        if (rules.ComputeStoredDefault(column.Name) is { } value)
        {
            var record = new ArrayBufferWriter<byte>();
            new PgJsonFormat([column], isKey: false).Write([value], record);
            return WithColumn(declared with { Missing = Encoding.UTF8.GetString(record.WrittenSpan) });
        }

        if (declared.IsRequired)
        {
            throw SqlError.Of(
                SqlError.NotNullViolation, "an added column that is NOT NULL needs a DEFAULT for the existing rows");
        }

        return WithColumn(declared);

        Source WithColumn(DeclaredColumn added)
        {
            var definition = table.Definition! with { Columns = [.. table.Definition.Columns, added] };
            return Build(table, keys, [.. values, column], definition);
        }
    }

    /// <summary>Gives a table its columns, with their exact types.</summary>
    public static Source Build(
        Source table, IReadOnlyList<Column> keys, IReadOnlyList<Column> values, TableDefinition definition) =>
        table with
        {
            Keys = [.. keys.Select(WithRecordType)],
            Values = [.. values.Select(WithRecordType)],
            Exact = new ExactColumns(keys, values, PostgresViews.Instance),
            Definition = definition,
            RejectsDuplicateKeys = true,
            IsDroppedWithTopic = true,
        };

    private static Column WithRecordType(Column column) =>
        column with { Type = PostgresViews.RecordTypeOf(column.Type) };

    private static DeclaredColumn Declare(ColumnClause clause, bool isKey)
    {
        var parts = clause.Default is null ? [] : DefinitionParser.ReadExpression(clause.Default).All;
        if (parts.Any(part => part is ColumnReference))
        {
            throw SqlError.Of(SqlError.FeatureNotSupported, "a DEFAULT cannot name a column");
        }

        return new DeclaredColumn(
            PostgresViews.ToStoredName(clause.Name), clause.Modifier, clause.IsRequired || isKey, clause.Default);
    }

    private static Column ToColumn(ColumnClause clause)
    {
        var name = PgRelationNames.ToNewStoredName(clause.Name);
        if (SourceCreation.IsSystemColumn(name))
        {
            throw SqlError.Of(SqlError.DuplicateColumn, $"\"{clause.Name}\" is the name of a system column");
        }

        var itemType = clause.Type is ArrayType array ? array.Item : clause.Type;
        if (itemType is not DecimalType && !ColumnTypes.Contains(itemType))
        {
            throw SqlError.Of(
                SqlError.FeatureNotSupported, $"a column of the type {PgTypes.Display(clause.Type)} is not supported");
        }

        return new Column(name, clause.Type);
    }

    private static void CheckNamesDiffer(List<Column> columns)
    {
        if (columns.Count is 0 or > MaxColumns)
        {
            throw SqlError.Of(SqlError.ProgramLimitExceeded, $"a table has 1 to {MaxColumns} columns");
        }

        if (columns.CountBy(column => column.Name).FirstOrDefault(name => name.Value > 1).Key is { } duplicate)
        {
            throw SqlError.Of(
                SqlError.DuplicateColumn, $"two columns are named \"{PgNames.ToDisplayName(duplicate)}\"");
        }
    }

    private static Column CreateRowId(List<Column> columns)
    {
        var name = RowId;
        while (columns.Exists(column => column.Name == name))
        {
            name += "_";
        }

        return new Column(name, PgTypes.Uuid);
    }

    private static List<Column> FindKeyColumns(CreateTable create)
    {
        var keys = new List<Column>();
        foreach (var name in create.Key!.Columns)
        {
            var clause = create.Columns.FirstOrDefault(column => column.Name == name)
                ?? throw SqlError.Of(SqlError.UndefinedColumn, $"the key names \"{name}\", which is no column");
            if (!CanBeKey(clause))
            {
                throw SqlError.Of(
                    SqlError.FeatureNotSupported,
                    $"\"{name}\" cannot be in the primary key, because equal values of its type can differ in their "
                        + "bytes; use an integer, text, uuid, time or numeric(p, s)");
            }

            keys.Add(ToColumn(clause));
        }

        CheckNamesDiffer(keys);
        return keys;
    }

    private static bool CanBeKey(ColumnClause column) => column.Type switch
    {
        DecimalType => column.Type != PgTypes.Numeric,
        _ when column.Type == PgTypes.Bpchar => column.Modifier is not null,
        _ => KeyTypes.Contains(column.Type),
    };

    /// <summary>Prefers the format of Kafka's serializers, which most producers and streams have.</summary>
    private static string ChooseKeyFormat(List<Column> keys)
    {
        if (keys is [var key] && KafkaKeyTypes.Contains(key.Type))
        {
            return "KAFKA";
        }

        // ksqlDB's dialect has no microseconds, so it cannot tell such keys apart.
        var isRounded = keys.Exists(column => column.Type == SqlType.Time || PgTypes.IsTimestamp(column.Type));
        return isRounded ? ExactColumns.Format : "JSON";
    }

    private static List<CheckConstraint> NameChecks(CreateTable create)
    {
        var names = new HashSet<string>();
        var givenNames = create.Checks.Select(check => check.Name).Append(create.Key?.Name).OfType<string>();
        if (givenNames.FirstOrDefault(name => !names.Add(name)) is { } duplicate)
        {
            throw SqlError.Of(SqlError.DuplicateObject, $"two constraints are named \"{duplicate}\"");
        }

        var checks = create.Checks.Select(
            check => new CheckConstraint(check.Name ?? ChooseName(check), check.Condition));
        return [.. checks];

        string ChooseName(CheckClause check)
        {
            var parts = DefinitionParser.ReadExpression(check.Condition).All;
            var columns = parts.OfType<ColumnReference>().Select(column => column.Name).Distinct().ToList();
            var stem = columns is [var only] ? $"{create.Name.Name}_{only}_check" : $"{create.Name.Name}_check";
            var name = stem;
            for (var number = 1; !names.Add(name); number++)
            {
                name = $"{stem}{number}";
            }

            return name;
        }
    }
}
