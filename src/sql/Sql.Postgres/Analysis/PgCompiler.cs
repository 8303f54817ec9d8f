using System.Collections;
using System.Runtime.CompilerServices;
using Milena.Sql.Analysis;
using Milena.Sql.Functions;
using Milena.Sql.Parsing;
using Milena.Sql.Postgres.Parsing;

namespace Milena.Sql.Postgres.Analysis;

/// <summary>Compiles expressions with PostgreSQL's meanings. This part has values, names and types.</summary>
/// <remarks>
/// Several threads may evaluate a compiled expression at once. It throws only <see cref="SqlException"/>, and never hides an error as null.
/// </remarks>
/// <param name="others">Functions of ksqlDB and of users, for names that PostgreSQL's do not have; null for none.</param>
internal sealed partial class PgCompiler(Scope scope, PgContext context, FunctionCatalog? others = null) : IExpressionCompiler
{
    private static readonly object True = true, False = false;

    /// <exception cref="SqlException">The expression is invalid for these columns.</exception>
    public Compiled Compile(Expression expression)
    {
        StatementBudget.Step(Sizes.PlanNode);
        if (!RuntimeHelpers.TryEnsureSufficientExecutionStack())
        {
            throw SqlError.Of(SqlError.StatementTooComplex, "stack depth limit exceeded");
        }

        return expression switch
        {
            Literal literal => Literal(literal.Value),
            Parameter parameter => Parameter(parameter.Number),
            ColumnReference reference => Column(reference),
            Unary unary => Unary(unary),
            Binary binary => Binary(binary),
            Between between => Between(between.Value, between.Low, between.High, isSymmetric: false),
            In { Value: RowOf row } @in when @in.Values.All(value => value is RowOf) => RowIn(row, [.. @in.Values.Cast<RowOf>()]),
            In @in => In(Compile(@in.Value), [.. @in.Values.Select(Operand)]),
            Quantified any => Quantified(any),
            IsNull isNull => IsNull(isNull.Value, isNull: true),
            Case @case => Case(@case),
            Cast cast => Cast(cast),
            Subscript subscript => Subscript(subscript),
            Slice slice => Slice(slice),
            Field field => Field(Compile(field.Value), field.Name),
            ArrayOf array => Array([.. array.Items.Select(Compile)]),
            RowOf row => Row([.. row.Items.Select((item, index) => ($"f{index + 1}", item))]),
            StructOf fields => Row(fields.Fields),
            Call call => Call(call),
            Computed computed => computed.Compile([.. computed.Arguments.Select(Compile)]),
            Star => Literal(1),
            _ => throw SqlError.Of(SqlError.FeatureNotSupported, "a subquery is not supported here"),
        };
    }

    public Compiled Condition(Expression expression) => Condition(expression, "WHERE");

    /// <param name="place">What needs the condition, for the error.</param>
    public Compiled Condition(Expression expression, string place)
    {
        var value = Compile(expression);
        if (!value.IsUntyped && value.Type != SqlType.Boolean)
        {
            throw SqlError.Of(SqlError.DatatypeMismatch, $"{place} needs a boolean, and this value has the type {PgTypes.Display(value.Type)}");
        }

        return Cast(value, SqlType.Boolean);
    }

    /// <summary>Casts as <c>::</c> does.</summary>
    /// <exception cref="SqlException">There is no such cast, or a literal is no value of the type.</exception>
    public Compiled Cast(Compiled value, SqlType type)
    {
        value = value.Typed?.Invoke(PgTypes.Unlimited(type)) ?? value;
        var cast = value.Type is null ? PgCasts.Same : PgCasts.Find(value.Type, type, context)
            ?? throw (PgTypes.IsAbsent(type)
                ? PgText.Absent(type)
                : SqlError.Of(SqlError.CannotCoerce, $"cannot cast type {PgTypes.Display(value.Type)} to {PgTypes.Display(type)}"));
        var growth = (PgTypes.ItemOf(type) ?? type) == PgTypes.Interval ? Growth.Parsing : Growth.Usual;
        return cast == PgCasts.Same ? value with { Type = type } : Strict(type, value, CallGuard.Around(value.Type, cast, growth));
    }

    /// <summary>Casts as storing in a column does.</summary>
    /// <exception cref="SqlException">The cast has to be written out.</exception>
    public Compiled Assign(Compiled value, SqlType type)
    {
        if (!value.IsUntyped && value.Type is not null && !PgCasts.IsAssignable(value.Type, type))
        {
            throw SqlError.Of(
                SqlError.DatatypeMismatch, $"type {PgTypes.Display(type)} is needed, but the expression is of type {PgTypes.Display(value.Type)}");
        }

        return Cast(value, type);
    }

    /// <summary>Casts values to the one type that they need as the branches of a CASE or UNION.</summary>
    /// <param name="place">What needs the type, for the error.</param>
    public (SqlType Type, Compiled[] Values) Unify(IReadOnlyList<Compiled> values, string place)
    {
        var type = values.Where(value => !value.IsUntyped).Select(value => value.Type).OfType<SqlType>().DefaultIfEmpty(SqlType.String).Aggregate(
            (left, right) => PgCasts.Common(left, right) ?? throw SqlError.Of(
                SqlError.DatatypeMismatch,
                $"{place} needs one type, and has {PgTypes.Display(left)} and {PgTypes.Display(right)}; cast one of them"));
        // A literal keeps its digits. NULL has none to keep.
        type = values.Any(value => value is { IsUntyped: true, Type: not null }) ? PgTypes.Unlimited(type) : type;
        return (type, [.. values.Select(value => Cast(value, type))]);
    }

    private static object Box(bool flag) => flag ? True : False;

    private static Compiled Constant(SqlType? type, object? value) => new(type, _ => value) { IsConstant = true };

    /// <summary>
    /// An expression of several parts. If all are constant, it is evaluated once, and only when it is needed: a CASE may never come to its error.
    /// </summary>
    private static Compiled Of(SqlType type, IEnumerable<Compiled> parts, Func<object?[], object?> evaluate)
    {
        if (!parts.All(part => part.IsConstant))
        {
            return new Compiled(type, evaluate);
        }

        var value = new Lazy<object?>(() => evaluate([]));
        return new Compiled(type, _ => value.Value) { IsConstant = true };
    }

    /// <summary>A function of one value that is null for null.</summary>
    private static Compiled Strict(SqlType type, Compiled value, Func<object, object?> map)
    {
        var evaluate = value.Evaluate;
        return Of(type, [value], row =>
        {
            try
            {
                return evaluate(row) is { } one ? map(one) : null;
            }
            catch (Exception e) when (PgErrors.IsValueError(e))
            {
                throw PgErrors.Of(e);
            }
        });
    }

    /// <summary>A function of two values that is null if one of them is.</summary>
    private static Compiled Strict(SqlType type, Compiled left, Compiled right, Func<object, object, object?> map)
    {
        var first = left.Evaluate;
        var second = right.Evaluate;
        return Of(type, [left, right], row =>
        {
            try
            {
                return first(row) is { } x && second(row) is { } y ? map(x, y) : null;
            }
            catch (Exception e) when (PgErrors.IsValueError(e))
            {
                throw PgErrors.Of(e);
            }
        });
    }

    private Compiled Literal(object? value) => value switch
    {
        null => Constant(null, null) with { Typed = type => Constant(type, null) },
        // Columns of the types that Milena lacks are always null. A comparison with one never needs its literal, which could not be read.
        string text => Constant(SqlType.String, text) with
        {
            Typed = type => PgTypes.IsAbsent(type) ? new Compiled(type, _ => Read(text, type)) : Constant(type, Read(text, type)),
        },
        bool => Constant(SqlType.Boolean, value),
        int => Constant(SqlType.Integer, value),
        long => Constant(SqlType.Bigint, value),
        double => Constant(SqlType.Double, value),
        _ => Constant(PgTypes.Numeric, value),
    };

    private object Read(string text, SqlType type)
    {
        try
        {
            return PgText.ParseConstant(text, type, context);
        }
        catch (Exception e) when (PgErrors.IsValueError(e))
        {
            throw PgErrors.Of(e);
        }
    }

    private Compiled Parameter(int number)
    {
        var known = context.Parameters.TypeOf(number);
        var value = context.Parameters.ValueOf(number);
        return known is not null ? Constant(known, value)
            : Constant(SqlType.String, value) with
            {
                Typed = type => Cast(Constant(context.Parameters.Infer(number, PgTypes.Unlimited(type)), value), type),
            };
    }

    private Compiled Column(ColumnReference reference)
    {
        var found = Enumerable.Range(0, scope.Columns.Count).Where(at => scope.Columns[at].IsNamedBy(reference)).ToList();
        return found is [var index] ? new Compiled(scope.Columns[index].Type, row => row[index])
            : scope.Columns.Count == 0 ? throw WithQuoteAdvice(reference)
            : throw Unresolved(scope, reference);
    }

    /// <summary>Compiles an expression in a place where a string would fit.</summary>
    private Compiled Operand(Expression expression)
    {
        if (expression is ColumnReference reference && !scope.Columns.Any(column => column.IsNamedBy(reference)))
        {
            throw WithQuoteAdvice(reference);
        }

        return Compile(expression);
    }

    /// <summary>Other dialects write strings in double quotes. The syntax tree does not keep them, so the statement's text tells.</summary>
    private SqlException WithQuoteAdvice(ColumnReference reference)
    {
        var error = Unresolved(scope, reference);
        var name = reference.Name;
        var isQuoted = name.Any(char.IsUpper)
            || context.Session.Query.Contains($"\"{name.Replace("\"", "\"\"", StringComparison.Ordinal)}\"", StringComparison.Ordinal);
        return isQuoted && reference.Source is null && !scope.Columns.Any(column => column.Name.Equals(name, StringComparison.OrdinalIgnoreCase))
            ? SqlError.Of(
                SqlError.UndefinedColumn,
                $"{error.Message}; double quotes are for names, and a string needs single quotes: "
                    + $"'{name.Replace("'", "''", StringComparison.Ordinal)}'")
            : error;
    }

    /// <summary>The error for a name that stands for no column, or for several.</summary>
    public static SqlException Unresolved(Scope scope, ColumnReference reference)
    {
        var columns = scope.Columns.Where(column => reference.Source is null || column.Source == reference.Source).ToList();
        var similar = columns.Find(column => column.Name.Equals(reference.Name, StringComparison.OrdinalIgnoreCase));
        return columns.Exists(column => column.Name == reference.Name)
                ? SqlError.Of(SqlError.AmbiguousColumn, $"column reference \"{reference}\" is ambiguous")
            : reference.Source is not null && columns.Count == 0
                ? SqlError.Of(SqlError.UndefinedTable, $"\"{reference.Source}\" is not a table or alias of this query; add it to FROM")
            : SqlError.Of(
                SqlError.UndefinedColumn,
                $"column {(reference.Source is null ? $"\"{reference}\"" : reference)} does not exist"
                    + (similar is null ? "" : $"; perhaps you meant {PgNames.Quoted(similar.Name)}"));
    }

    private Compiled Cast(Cast cast)
    {
        // The items of a constructor take the type of the cast, so that an empty array has one.
        var value = cast is { Value: ArrayOf items, Type: ArrayType array } && !items.Items.Any(item => item is ArrayOf)
            ? Array([.. items.Items.Select(item => Cast(Compile(item), array.Item))], array.Item)
            : Cast(Compile(cast.Value), cast.Type);
        if (cast.Modifier is not { } size)
        {
            return value;
        }

        var type = PgTypes.ItemOf(cast.Type) ?? cast.Type;
        Func<object, object?> limit = type == PgTypes.Varchar ? text => CodePoints.Part((string)text, 0, size)
            : type == PgTypes.Bpchar ? text => Padded((string)text, size)
            : type == PgTypes.Interval ? span => (Interval)span with { Micros = PgTimes.Round(((Interval)span).Micros, size) }
            : type == SqlType.Time ? time => PgTimes.Time(PgTimes.Round(PgTimes.MicrosOf(time), size))
            : time => PgTimes.Timestamp(PgTimes.Round(PgTimes.MicrosOf(time), size));
        object LimitAll(object items) => ((IList)items).Cast<object?>().Select(item => item is null ? null : limit(item)).ToList();
        return Strict(cast.Type, value, CallGuard.Around(cast.Type, type == cast.Type ? limit : LimitAll, Growth.Copy));
    }

    private static string Padded(string text, int length)
    {
        CallGuard.Reserve(3L * sizeof(char) * length);
        return CodePoints.Part(text + new string(' ', length), 0, length);
    }

    private Compiled Case(Case @case)
    {
        var subject = @case.Value is null ? null : Settled(Compile(@case.Value));
        var whens = @case.Cases.Select(entry => subject is null ? Condition(entry.When, "CASE/WHEN") : Operand(entry.When)).ToArray();
        var tests = subject is null ? null : System.Array.ConvertAll(whens, when => Test("=", subject, when));
        var (type, results) = Unify([.. @case.Cases.Select(entry => Operand(entry.Then)), Operand(@case.Else ?? new Literal(null))], "CASE");
        return Of(type, [.. whens, .. results, subject ?? whens[0]], row =>
        {
            var value = subject?.Evaluate(row);
            var index = 0;
            while (index < whens.Length && (tests is null ? whens[index].Evaluate(row) : tests[index](value, row)) is not true)
            {
                index++;
            }

            return results[index].Evaluate(row);
        });
    }

    /// <summary>Makes a text of a value that has no type yet.</summary>
    private Compiled Settled(Compiled value) => value.IsUntyped || value.Type is null ? Cast(value, SqlType.String) : value;

    private Compiled Array(Compiled[] items)
    {
        var (type, values) = items.Length > 0
            ? Unify(items, "ARRAY")
            : throw SqlError.Of(SqlError.IndeterminateDatatype, "an empty array has no type; cast it, as in ARRAY[]::integer[]");
        return Array(values, type);
    }

    private static Compiled Array(Compiled[] items, SqlType item) =>
        Of(Nesting.Computed(new ArrayType(item)), items, row => PartsOf(items, row).ToList());

    /// <summary>The items of an array or the fields of a row. They are always counted, because nested ones can double with each level.</summary>
    private static object?[] PartsOf(Compiled[] parts, object?[] row)
    {
        var bytes = 0L;
        return System.Array.ConvertAll(parts, part => Sizes.Counted(part.Evaluate(row), ref bytes));
    }

    private Compiled Row(IReadOnlyList<(string Name, Expression Value)> fields)
    {
        var values = fields.Select(field => Settled(Compile(field.Value))).ToArray();
        var type = new StructType([.. fields.Select((field, index) => (field.Name, values[index].Type!))]);
        return Of(Nesting.Computed(type), values, row => PartsOf(values, row));
    }

    private static Compiled Field(Compiled value, string name)
    {
        if (value.Type is not StructType row)
        {
            throw SqlError.Of(
                SqlError.WrongObjectType, $"a value of type {PgTypes.Display(value.Type)} has no fields, so .{name} cannot be read");
        }

        return Field(value, PgJson.FieldOf(row, name));
    }

    private static Compiled Field(Compiled value, int index) =>
        Strict(((StructType)value.Type!).Fields[index].Type, value, row => ((object?[])row)[index]);

    private Compiled Subscript(Subscript subscript)
    {
        var value = Compile(subscript.Value);
        var index = Compile(subscript.Index);
        if (value.Type is MapType map)
        {
            return Strict(map.Value, value, Assign(index, map.Key), (all, key) =>
                ((IDictionary<object, object?>)all).TryGetValue(key, out var one) ? one : null);
        }

        if (value.Type is StructType || value.Type == PgTypes.Jsonb)
        {
            return Operator("->", value, index);
        }

        if (value.Type == PgTypes.Name)
        {
            // A name is also an array of its letters, from the index 0.
            return Strict(PgTypes.Char, value, Assign(index, SqlType.Integer), (name, at) =>
                (int)at < 0 ? null : CodePoints.Part((string)name, (int)at, (int)at + 1L));
        }

        var first = PgTypes.FirstIndexOf(value.Type);
        return Strict(
            ItemOf(value), value, Assign(index, SqlType.Integer),
            (all, at) => (int)at >= first && (int)at - first < ((IList)all).Count ? ((IList)all)[(int)at - first] : null);
    }

    private Compiled Slice(Slice slice)
    {
        var value = Compile(slice.Value);
        var from = Assign(Compile(slice.From ?? new Literal(0)), SqlType.Integer);
        var to = Assign(Compile(slice.To ?? new Literal(int.MaxValue)), SqlType.Integer);
        var first = PgTypes.FirstIndexOf(value.Type);
        var guard = new CallGuard(Growth.Copy);
        return Of(
            new ArrayType(ItemOf(value)),
            [value, from, to],
            row => value.Evaluate(row) is IList items && from.Evaluate(row) is int low && to.Evaluate(row) is int high
                ? guard.Call(items, (low, high), Part)
                : null);

        object Part(IList items, (int Low, int High) range) =>
            items.Cast<object?>().Where((_, at) => at + first >= range.Low && at + first <= range.High).ToList();
    }

    private static SqlType ItemOf(Compiled array) => PgTypes.ItemOf(array.Type)
        ?? throw SqlError.Of(
            SqlError.DatatypeMismatch, $"[] reads from an array, and this value has the type {PgTypes.Display(array.Type)}");
}
