using System.Collections;
using System.Runtime.CompilerServices;
using Milena.Sql.Analysis;
using Milena.Sql.Functions;
using Milena.Sql.Parsing;
using Milena.Sql.Postgres.Parsing;

namespace Milena.Sql.Postgres.Analysis;

/// <summary>Compiles expressions with PostgreSQL's semantics. This part handles values, names and types.</summary>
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
        var cast = value.Type is null ? PgCasts.Same : GetCastFunction(value.Type, type);
        if (cast == PgCasts.Same)
        {
            return value with { Type = type };
        }

        var scalarType = PgTypes.ItemOf(type) ?? type;
        var growth = scalarType == PgTypes.Interval ? Growth.Parsing : Growth.Usual;
        return Strict(type, value, CallGuard.Around(value.Type, cast, growth));
    }

    /// <summary>Casts as storing in a column does.</summary>
    /// <exception cref="SqlException">The conversion needs an explicit cast.</exception>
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
        var knownTypes = values.Where(value => !value.IsUntyped).Select(value => value.Type).OfType<SqlType>();
        var type = knownTypes.DefaultIfEmpty(SqlType.String).Aggregate(GetCommonType);

        // Drop the type's limits so that an untyped literal, other than NULL, keeps all its digits.
        if (values.Any(value => value is { IsUntyped: true, Type: not null }))
        {
            type = PgTypes.Unlimited(type);
        }

        return (type, [.. values.Select(value => Cast(value, type))]);

        SqlType GetCommonType(SqlType left, SqlType right) => PgCasts.Common(left, right)
            ?? throw SqlError.Of(
                SqlError.DatatypeMismatch,
                $"{place} needs one type, and has {PgTypes.Display(left)} and {PgTypes.Display(right)}; cast one of them");
    }

    private Func<object, object?> GetCastFunction(SqlType from, SqlType to)
    {
        if (PgCasts.Find(from, to, context) is { } cast)
        {
            return cast;
        }

        if (PgTypes.IsAbsent(to))
        {
            throw PgText.Absent(to);
        }

        throw SqlError.Of(SqlError.CannotCoerce, $"cannot cast type {PgTypes.Display(from)} to {PgTypes.Display(to)}");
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
                return evaluate(row) is { } operand ? map(operand) : null;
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
        string text => Constant(SqlType.String, text) with { Typed = type => CompileTypedLiteral(text, type) },
        bool => Constant(SqlType.Boolean, value),
        int => Constant(SqlType.Integer, value),
        long => Constant(SqlType.Bigint, value),
        double => Constant(SqlType.Double, value),
        _ => Constant(PgTypes.Numeric, value),
    };

    private Compiled CompileTypedLiteral(string text, SqlType type)
    {
        // A literal of an unsupported type cannot be parsed, so defer that error. Columns of such types are always
        // null, and a comparison with one never evaluates the literal.
        if (PgTypes.IsAbsent(type))
        {
            return new Compiled(type, _ => Read(text, type));
        }

        return Constant(type, Read(text, type));
    }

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
        var knownType = context.Parameters.TypeOf(number);
        var value = context.Parameters.ValueOf(number);
        if (knownType is not null)
        {
            return Constant(knownType, value);
        }

        return Constant(SqlType.String, value) with
        {
            Typed = type => Cast(Constant(context.Parameters.Infer(number, PgTypes.Unlimited(type)), value), type),
        };
    }

    private Compiled Column(ColumnReference reference)
    {
        var found = Enumerable.Range(0, scope.Columns.Count).Where(at => scope.Columns[at].IsNamedBy(reference)).ToList();
        if (found is [var index])
        {
            return new Compiled(scope.Columns[index].Type, row => row[index]);
        }

        if (scope.Columns.Count == 0)
        {
            throw WithQuoteAdvice(reference);
        }

        throw Unresolved(scope, reference);
    }

    /// <summary>Compiles an expression where an unknown column may be a string in the wrong kind of quotes.</summary>
    private Compiled Operand(Expression expression)
    {
        if (expression is ColumnReference reference && !scope.Columns.Any(column => column.IsNamedBy(reference)))
        {
            throw WithQuoteAdvice(reference);
        }

        return Compile(expression);
    }

    /// <summary>Other dialects write strings in double quotes. The syntax tree drops quotes, so this searches the statement's text.</summary>
    private SqlException WithQuoteAdvice(ColumnReference reference)
    {
        var error = Unresolved(scope, reference);
        var name = reference.Name;
        var isQuoted = name.Any(char.IsUpper)
            || context.Session.Query.Contains($"\"{name.Replace("\"", "\"\"", StringComparison.Ordinal)}\"", StringComparison.Ordinal);
        var mayBeString = isQuoted
            && reference.Source is null
            && !scope.Columns.Any(column => column.Name.Equals(name, StringComparison.OrdinalIgnoreCase));
        if (!mayBeString)
        {
            return error;
        }

        return SqlError.Of(
            SqlError.UndefinedColumn,
            $"{error.Message}; double quotes are for names, and a string needs single quotes: "
                + $"'{name.Replace("'", "''", StringComparison.Ordinal)}'");
    }

    /// <summary>The error for a name that stands for no column, or for several.</summary>
    public static SqlException Unresolved(Scope scope, ColumnReference reference)
    {
        var columns = scope.Columns.Where(column => reference.Source is null || column.Source == reference.Source).ToList();
        if (columns.Exists(column => column.Name == reference.Name))
        {
            return SqlError.Of(SqlError.AmbiguousColumn, $"column reference \"{reference}\" is ambiguous");
        }

        if (reference.Source is not null && columns.Count == 0)
        {
            return SqlError.Of(SqlError.UndefinedTable, $"\"{reference.Source}\" is not a table or alias of this query; add it to FROM");
        }

        var similar = columns.Find(column => column.Name.Equals(reference.Name, StringComparison.OrdinalIgnoreCase));
        var name = reference.Source is null ? $"\"{reference}\"" : reference.ToString();
        var hint = similar is null ? "" : $"; perhaps you meant {PgNames.Quoted(similar.Name)}";
        return SqlError.Of(SqlError.UndefinedColumn, $"column {name} does not exist{hint}");
    }

    private Compiled Cast(Cast cast)
    {
        Compiled value;
        if (cast is { Value: ArrayOf items, Type: ArrayType array } && !items.Items.Any(item => item is ArrayOf))
        {
            // The items of a constructor take the type of the cast, so that an empty array has one.
            value = Array([.. items.Items.Select(item => Cast(Compile(item), array.Item))], array.Item);
        }
        else
        {
            value = Cast(Compile(cast.Value), cast.Type);
        }

        if (cast.Modifier is not { } size)
        {
            return value;
        }

        var type = PgTypes.ItemOf(cast.Type) ?? cast.Type;
        var limitScalar = CreateTypeModifier(type, size);
        var limit = type == cast.Type ? limitScalar : LimitItems;
        return Strict(cast.Type, value, CallGuard.Around(cast.Type, limit, Growth.Copy));

        object LimitItems(object list) =>
            ((IList)list).Cast<object?>().Select(item => item is null ? null : limitScalar(item)).ToList();
    }

    /// <summary>Enforces a length or a precision, as in <c>varchar(10)</c> or <c>timestamp(3)</c>.</summary>
    private static Func<object, object?> CreateTypeModifier(SqlType type, int size)
    {
        if (type == PgTypes.Varchar)
        {
            return text => CodePoints.Part((string)text, 0, size);
        }

        if (type == PgTypes.Bpchar)
        {
            return text => Padded((string)text, size);
        }

        if (type == PgTypes.Interval)
        {
            return span => (Interval)span with { Micros = PgTimes.Round(((Interval)span).Micros, size) };
        }

        if (type == SqlType.Time)
        {
            return time => PgTimes.Time(PgTimes.Round(PgTimes.MicrosOf(time), size));
        }

        return time => PgTimes.Timestamp(PgTimes.Round(PgTimes.MicrosOf(time), size));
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
            for (var i = 0; i < whens.Length; i++)
            {
                var isMatch = tests is null ? whens[i].Evaluate(row) : tests[i](value, row);
                if (isMatch is true)
                {
                    return results[i].Evaluate(row);
                }
            }

            var elseResult = results[whens.Length];
            return elseResult.Evaluate(row);
        });
    }

    /// <summary>Makes a text of a value that has no type yet.</summary>
    private Compiled Settled(Compiled value) => value.IsUntyped || value.Type is null ? Cast(value, SqlType.String) : value;

    private Compiled Array(Compiled[] items)
    {
        if (items.Length == 0)
        {
            throw SqlError.Of(SqlError.IndeterminateDatatype, "an empty array has no type; cast it, as in ARRAY[]::integer[]");
        }

        var (type, values) = Unify(items, "ARRAY");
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
            return Strict(map.Value, value, Assign(index, map.Key), (entries, key) =>
                ((IDictionary<object, object?>)entries).TryGetValue(key, out var entry) ? entry : null);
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
        return Strict(ItemOf(value), value, Assign(index, SqlType.Integer), (array, at) =>
        {
            var items = (IList)array;
            var position = (int)at;
            var isInBounds = position >= first && position - first < items.Count;
            return isInBounds ? items[position - first] : null;
        });
    }

    private Compiled Slice(Slice slice)
    {
        var value = Compile(slice.Value);
        var from = Assign(Compile(slice.From ?? new Literal(0)), SqlType.Integer);
        var to = Assign(Compile(slice.To ?? new Literal(int.MaxValue)), SqlType.Integer);
        var first = PgTypes.FirstIndexOf(value.Type);
        var guard = new CallGuard(Growth.Copy);
        return Of(new ArrayType(ItemOf(value)), [value, from, to], row =>
        {
            if (value.Evaluate(row) is IList items && from.Evaluate(row) is int low && to.Evaluate(row) is int high)
            {
                return guard.Call(items, (low, high), CopyRange);
            }

            return null;
        });

        object CopyRange(IList items, (int Low, int High) range) =>
            items.Cast<object?>().Where((_, at) => at + first >= range.Low && at + first <= range.High).ToList();
    }

    private static SqlType ItemOf(Compiled array) => PgTypes.ItemOf(array.Type)
        ?? throw SqlError.Of(
            SqlError.DatatypeMismatch, $"[] reads from an array, and this value has the type {PgTypes.Display(array.Type)}");
}
