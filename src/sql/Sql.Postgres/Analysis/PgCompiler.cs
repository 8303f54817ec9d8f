using System.Collections;
using System.Runtime.CompilerServices;
using Milena.Sql.Analysis;
using Milena.Sql.Functions;
using Milena.Sql.Parsing;
using Milena.Sql.Postgres.Parsing;

namespace Milena.Sql.Postgres.Analysis;

/// <summary>Compiles expressions with PostgreSQL's semantics. This part handles values, names and types.</summary>
/// <remarks>
/// Several threads may evaluate a compiled expression at once. It throws only <see cref="SqlException"/>, and never
/// hides an error as null.
/// </remarks>
/// <param name="others">
/// The ksqlDB and user-defined functions, which are searched if no PostgreSQL function has the name. May be null.
/// </param>
internal sealed partial class PgCompiler(Scope scope, PgContext context, FunctionCatalog? others = null)
    : IExpressionCompiler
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
            Literal literal => CompileLiteral(literal.Value),
            Parameter parameter => CompileParameter(parameter.Number),
            ColumnReference reference => CompileColumn(reference),
            Unary unary => CompileUnary(unary),
            Binary binary => CompileBinary(binary),
            Between between => CompileBetween(between.Value, between.Low, between.High, isSymmetric: false),
            In { Value: RowOf row } @in when @in.Values.All(value => value is RowOf) =>
                CompileRowIn(row, [.. @in.Values.Cast<RowOf>()]),
            In @in => CompileIn(Compile(@in.Value), [.. @in.Values.Select(CompileOperand)]),
            Quantified any => CompileAnyOrAll(any),
            IsNull isNull => CompileNullTest(isNull.Value, isNull: true),
            Case @case => CompileCase(@case),
            Cast cast => CompileCast(cast),
            Subscript subscript => CompileSubscript(subscript),
            Slice slice => CompileSlice(slice),
            Field field => CompileFieldAccess(Compile(field.Value), field.Name),
            ArrayOf array => CompileArray([.. array.Items.Select(Compile)]),
            RowOf row => CompileRow([.. row.Items.Select((item, index) => ($"f{index + 1}", item))]),
            StructOf fields => CompileRow(fields.Fields),
            Call call => CompileCall(call),
            Computed computed => computed.Compile([.. computed.Arguments.Select(Compile)]),
            Star => CompileLiteral(1),
            _ => throw SqlError.Of(SqlError.FeatureNotSupported, "a subquery is not supported here"),
        };
    }

    public Compiled Condition(Expression expression) => Condition(expression, "WHERE");

    /// <param name="place">The clause or operator that requires a boolean, for the error message.</param>
    public Compiled Condition(Expression expression, string place)
    {
        var value = Compile(expression);
        if (!value.IsUntyped && value.Type != SqlType.Boolean)
        {
            throw SqlError.Of(
                SqlError.DatatypeMismatch,
                $"{place} needs a boolean, and this value has the type {PgTypes.Display(value.Type)}");
        }

        return CastTo(value, SqlType.Boolean);
    }

    /// <summary>Applies an explicit cast, like the <c>::</c> operator.</summary>
    /// <exception cref="SqlException">
    /// The cast does not exist, or a literal is not a valid value of the type.
    /// </exception>
    public Compiled CastTo(Compiled value, SqlType type)
    {
        value = value.Typed?.Invoke(PgTypes.WithoutLimits(type)) ?? value;
        var cast = value.Type is null ? PgCasts.Identity : GetCastFunction(value.Type, type);
        if (cast == PgCasts.Identity)
        {
            return value with { Type = type };
        }

        var scalarType = PgTypes.ItemOf(type) ?? type;
        var growth = scalarType == PgTypes.Interval ? Growth.Parsing : Growth.Usual;
        return CreateStrictCall(type, value, CallGuard.GuardConversion(value.Type, cast, growth));
    }

    /// <summary>Applies an assignment cast, as when a value is stored in a column.</summary>
    /// <exception cref="SqlException">The conversion needs an explicit cast.</exception>
    public Compiled Assign(Compiled value, SqlType type)
    {
        if (!value.IsUntyped && value.Type is not null && !PgCasts.IsAssignable(value.Type, type))
        {
            throw SqlError.Of(
                SqlError.DatatypeMismatch,
                $"type {PgTypes.Display(type)} is needed, but the expression is of type {PgTypes.Display(value.Type)}");
        }

        return CastTo(value, type);
    }

    /// <summary>Casts values to their common type, as the branches of a CASE or UNION require.</summary>
    /// <param name="place">The construct that requires a common type, for the error message.</param>
    public (SqlType Type, Compiled[] Values) Unify(IReadOnlyList<Compiled> values, string place)
    {
        var knownTypes = values.Where(value => !value.IsUntyped).Select(value => value.Type).OfType<SqlType>();
        var type = knownTypes.DefaultIfEmpty(SqlType.String).Aggregate(GetCommonType);

        // Drop the type's limits so that an untyped literal, other than NULL, keeps all its digits.
        if (values.Any(value => value is { IsUntyped: true, Type: not null }))
        {
            type = PgTypes.WithoutLimits(type);
        }

        return (type, [.. values.Select(value => CastTo(value, type))]);

        SqlType GetCommonType(SqlType left, SqlType right) => PgCasts.FindCommonType(left, right)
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
            throw PgText.CreateUnsupportedTypeError(to);
        }

        throw SqlError.Of(SqlError.CannotCoerce, $"cannot cast type {PgTypes.Display(from)} to {PgTypes.Display(to)}");
    }

    private static object Box(bool flag) => flag ? True : False;

    private static Compiled CreateConstant(SqlType? type, object? value) => new(type, _ => value) { IsConstant = true };

    /// <summary>
    /// Creates an expression from its operands. If all of them are constant, the result is computed once. That happens
    /// lazily, so that a CASE branch which is never taken cannot raise an error.
    /// </summary>
    private static Compiled CreateExpression(
        SqlType type, IEnumerable<Compiled> parts, Func<object?[], object?> evaluate)
    {
        if (!parts.All(part => part.IsConstant))
        {
            return new Compiled(type, evaluate);
        }

        var value = new Lazy<object?>(() => evaluate([]));
        return new Compiled(type, _ => value.Value) { IsConstant = true };
    }

    /// <summary>Creates a call to a unary function that returns null if its argument is null.</summary>
    private static Compiled CreateStrictCall(SqlType type, Compiled value, Func<object, object?> map)
    {
        var evaluate = value.Evaluate;
        return CreateExpression(type, [value], row =>
        {
            try
            {
                return evaluate(row) is { } operand ? map(operand) : null;
            }
            catch (Exception e) when (PgErrors.IsValueError(e))
            {
                throw PgErrors.Translate(e);
            }
        });
    }

    /// <summary>Creates a call to a binary function that returns null if either argument is null.</summary>
    private static Compiled CreateStrictCall(
        SqlType type, Compiled left, Compiled right, Func<object, object, object?> map)
    {
        var first = left.Evaluate;
        var second = right.Evaluate;
        return CreateExpression(type, [left, right], row =>
        {
            try
            {
                return first(row) is { } x && second(row) is { } y ? map(x, y) : null;
            }
            catch (Exception e) when (PgErrors.IsValueError(e))
            {
                throw PgErrors.Translate(e);
            }
        });
    }

    private Compiled CompileLiteral(object? value) => value switch
    {
        null => CreateConstant(null, null) with { Typed = type => CreateConstant(type, null) },
        string text => CreateConstant(SqlType.String, text) with { Typed = type => CompileTypedLiteral(text, type) },
        bool => CreateConstant(SqlType.Boolean, value),
        int => CreateConstant(SqlType.Integer, value),
        long => CreateConstant(SqlType.Bigint, value),
        double => CreateConstant(SqlType.Double, value),
        _ => CreateConstant(PgTypes.Numeric, value),
    };

    private Compiled CompileTypedLiteral(string text, SqlType type)
    {
        // A literal of an unsupported type cannot be parsed, so defer that error. Columns of such types are always
        // null, and a comparison with one never evaluates the literal.
        if (PgTypes.IsAbsent(type))
        {
            return new Compiled(type, _ => ParseLiteral(text, type));
        }

        return CreateConstant(type, ParseLiteral(text, type));
    }

    private object ParseLiteral(string text, SqlType type)
    {
        try
        {
            return PgText.ParseConstant(text, type, context);
        }
        catch (Exception e) when (PgErrors.IsValueError(e))
        {
            throw PgErrors.Translate(e);
        }
    }

    private Compiled CompileParameter(int number)
    {
        var knownType = context.Parameters.TypeOf(number);
        var value = context.Parameters.ValueOf(number);
        if (knownType is not null)
        {
            return CreateConstant(knownType, value);
        }

        return CreateConstant(SqlType.String, value) with
        {
            Typed = type =>
                CastTo(CreateConstant(context.Parameters.Infer(number, PgTypes.WithoutLimits(type)), value), type),
        };
    }

    private Compiled CompileColumn(ColumnReference reference)
    {
        var found = Enumerable.Range(0, scope.Columns.Count)
            .Where(at => scope.Columns[at].IsNamedBy(reference))
            .ToList();
        if (found is [var index])
        {
            return new Compiled(scope.Columns[index].Type, row => row[index]);
        }

        if (scope.Columns.Count == 0)
        {
            throw CreateErrorWithQuoteHint(reference);
        }

        throw CreateUnresolvedColumnError(scope, reference);
    }

    /// <summary>Compiles an expression where an unknown column may be a string in the wrong kind of quotes.</summary>
    private Compiled CompileOperand(Expression expression)
    {
        if (expression is ColumnReference reference && !scope.Columns.Any(column => column.IsNamedBy(reference)))
        {
            throw CreateErrorWithQuoteHint(reference);
        }

        return Compile(expression);
    }

    /// <summary>
    /// Adds a hint if the unknown column may be a double-quoted string, as other SQL dialects write them. The syntax
    /// tree does not keep quotes, so this searches the statement's text.
    /// </summary>
    private SqlException CreateErrorWithQuoteHint(ColumnReference reference)
    {
        var error = CreateUnresolvedColumnError(scope, reference);
        var name = reference.Name;
        var isQuoted = name.Any(char.IsUpper)
            || context.Session.Query.Contains(
                $"\"{name.Replace("\"", "\"\"", StringComparison.Ordinal)}\"", StringComparison.Ordinal);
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

    /// <summary>Creates the error for a column reference that is unknown or ambiguous.</summary>
    public static SqlException CreateUnresolvedColumnError(Scope scope, ColumnReference reference)
    {
        var columns = scope.Columns.Where(column => reference.Source is null || column.Source == reference.Source)
            .ToList();
        if (columns.Exists(column => column.Name == reference.Name))
        {
            return SqlError.Of(SqlError.AmbiguousColumn, $"column reference \"{reference}\" is ambiguous");
        }

        if (reference.Source is not null && columns.Count == 0)
        {
            return SqlError.Of(
                SqlError.UndefinedTable,
                $"\"{reference.Source}\" is not a table or alias of this query; add it to FROM");
        }

        var similar = columns.Find(column => column.Name.Equals(reference.Name, StringComparison.OrdinalIgnoreCase));
        var name = reference.Source is null ? $"\"{reference}\"" : reference.ToString();
        var hint = similar is null ? "" : $"; perhaps you meant {PgNames.QuoteIfNeeded(similar.Name)}";
        return SqlError.Of(SqlError.UndefinedColumn, $"column {name} does not exist{hint}");
    }

    private Compiled CompileCast(Cast cast)
    {
        Compiled value;
        if (cast is { Value: ArrayOf items, Type: ArrayType array } && !items.Items.Any(item => item is ArrayOf))
        {
            // Apply the cast's element type to the ARRAY[...] constructor directly, so that an empty array also gets a
            // type.
            value = CompileArray([.. items.Items.Select(item => CastTo(Compile(item), array.Item))], array.Item);
        }
        else
        {
            value = CastTo(Compile(cast.Value), cast.Type);
        }

        if (cast.Modifier is not { } size)
        {
            return value;
        }

        var type = PgTypes.ItemOf(cast.Type) ?? cast.Type;
        var limitScalar = CreateTypeModifier(type, size);
        var limit = type == cast.Type ? limitScalar : LimitItems;
        return CreateStrictCall(cast.Type, value, CallGuard.GuardConversion(cast.Type, limit, Growth.Copy));

        object LimitItems(object list) =>
            ((IList)list).Cast<object?>().Select(item => item is null ? null : limitScalar(item)).ToList();
    }

    /// <summary>Enforces a length or a precision, as in <c>varchar(10)</c> or <c>timestamp(3)</c>.</summary>
    private static Func<object, object?> CreateTypeModifier(SqlType type, int size)
    {
        if (type == PgTypes.Varchar)
        {
            return text => CodePoints.Substring((string)text, 0, size);
        }

        if (type == PgTypes.Bpchar)
        {
            return text => PadToLength((string)text, size);
        }

        if (type == PgTypes.Interval)
        {
            return span => (Interval)span with { Micros = PgTimes.Round(((Interval)span).Micros, size) };
        }

        if (type == SqlType.Time)
        {
            return time => PgTimes.BoxTime(PgTimes.Round(PgTimes.MicrosOf(time), size));
        }

        return time => PgTimes.BoxTimestamp(PgTimes.Round(PgTimes.MicrosOf(time), size));
    }

    private static string PadToLength(string text, int length)
    {
        CallGuard.Reserve(3L * sizeof(char) * length);
        return CodePoints.Substring(text + new string(' ', length), 0, length);
    }

    private Compiled CompileCase(Case @case)
    {
        var subject = @case.Value is null ? null : CastUntypedToText(Compile(@case.Value));
        var whens = @case.Cases.Select(
            entry => subject is null ? Condition(entry.When, "CASE/WHEN") : CompileOperand(entry.When)).ToArray();
        var tests = subject is null
            ? null
            : System.Array.ConvertAll(whens, when => CompileOnSlots("=", subject, when));
        var (type, results) = Unify(
            [
                .. @case.Cases.Select(entry => CompileOperand(entry.Then)),
                CompileOperand(@case.Else ?? new Literal(null)),
            ],
            "CASE");
        return CreateExpression(type, [.. whens, .. results, subject ?? whens[0]], row =>
        {
            object?[]? operands = subject is null ? null : [subject.Evaluate(row), null];
            for (var i = 0; i < whens.Length; i++)
            {
                if (EvaluateWhen(i, operands, row) is true)
                {
                    return results[i].Evaluate(row);
                }
            }

            var elseResult = results[whens.Length];
            return elseResult.Evaluate(row);
        });

        object? EvaluateWhen(int index, object?[]? operands, object?[] row)
        {
            if (operands is null)
            {
                return whens[index].Evaluate(row);
            }

            operands[1] = whens[index].IsConstant ? null : whens[index].Evaluate(row);
            return tests![index].Evaluate(operands);
        }
    }

    /// <summary>Casts a value to text if its type has not been determined yet.</summary>
    private Compiled CastUntypedToText(Compiled value) =>
        value.IsUntyped || value.Type is null ? CastTo(value, SqlType.String) : value;

    private Compiled CompileArray(Compiled[] items)
    {
        if (items.Length == 0)
        {
            throw SqlError.Of(
                SqlError.IndeterminateDatatype, "an empty array has no type; cast it, as in ARRAY[]::integer[]");
        }

        var (type, values) = Unify(items, "ARRAY");
        return CompileArray(values, type);
    }

    private static Compiled CompileArray(Compiled[] items, SqlType item) =>
        CreateExpression(
            Nesting.CheckComputedType(new ArrayType(item)), items, row => EvaluateParts(items, row).ToList());

    /// <summary>
    /// Evaluates the items of an array or the fields of a row. Their size is always checked against the limit, because
    /// it can double with each level of nesting.
    /// </summary>
    private static object?[] EvaluateParts(Compiled[] parts, object?[] row)
    {
        var bytes = 0L;
        return System.Array.ConvertAll(parts, part => Sizes.CountAgainstLimit(part.Evaluate(row), ref bytes));
    }

    private Compiled CompileRow(IReadOnlyList<(string Name, Expression Value)> fields)
    {
        var values = fields.Select(field => CastUntypedToText(Compile(field.Value))).ToArray();
        var type = new StructType([.. fields.Select((field, index) => (field.Name, values[index].Type!))]);
        return CreateExpression(Nesting.CheckComputedType(type), values, row => EvaluateParts(values, row));
    }

    private static Compiled CompileFieldAccess(Compiled value, string name)
    {
        if (value.Type is not StructType row)
        {
            throw SqlError.Of(
                SqlError.WrongObjectType,
                $"a value of type {PgTypes.Display(value.Type)} has no fields, so .{name} cannot be read");
        }

        return CompileFieldAccess(value, PgJson.GetFieldIndex(row, name));
    }

    private static Compiled CompileFieldAccess(Compiled value, int index) =>
        CreateStrictCall(((StructType)value.Type!).Fields[index].Type, value, row => ((object?[])row)[index]);

    private Compiled CompileSubscript(Subscript subscript)
    {
        var value = Compile(subscript.Value);
        var index = Compile(subscript.Index);
        if (value.Type is MapType map)
        {
            return CreateStrictCall(map.Value, value, Assign(index, map.Key), (entries, key) =>
                ((IDictionary<object, object?>)entries).TryGetValue(key, out var entry) ? entry : null);
        }

        if (value.Type is StructType || value.Type == PgTypes.Jsonb)
        {
            return CompileOperator("->", value, index);
        }

        if (value.Type == PgTypes.Name)
        {
            // A value of type name can be subscripted like a zero-based array of characters.
            return CreateStrictCall(PgTypes.Char, value, Assign(index, SqlType.Integer), (name, at) =>
                (int)at < 0 ? null : CodePoints.Substring((string)name, (int)at, (int)at + 1L));
        }

        var lowerBound = PgTypes.FirstIndexOf(value.Type);
        return CreateStrictCall(GetItemType(value), value, Assign(index, SqlType.Integer), (array, at) =>
        {
            var items = (IList)array;
            var position = (int)at;
            var isInBounds = position >= lowerBound && position - lowerBound < items.Count;
            return isInBounds ? items[position - lowerBound] : null;
        });
    }

    private Compiled CompileSlice(Slice slice)
    {
        var value = Compile(slice.Value);
        var from = Assign(Compile(slice.From ?? new Literal(0)), SqlType.Integer);
        var to = Assign(Compile(slice.To ?? new Literal(int.MaxValue)), SqlType.Integer);
        var lowerBound = PgTypes.FirstIndexOf(value.Type);
        var guard = new CallGuard(Growth.Copy);
        return CreateExpression(new ArrayType(GetItemType(value)), [value, from, to], row =>
        {
            if (value.Evaluate(row) is IList items && from.Evaluate(row) is int low && to.Evaluate(row) is int high)
            {
                return guard.Call(items, (low, high), CopyRange);
            }

            return null;
        });

        object CopyRange(IList items, (int Low, int High) range) =>
            items.Cast<object?>()
                .Where((_, at) => at + lowerBound >= range.Low && at + lowerBound <= range.High)
                .ToList();
    }

    private static SqlType GetItemType(Compiled array) => PgTypes.ItemOf(array.Type)
        ?? throw SqlError.Of(
            SqlError.DatatypeMismatch,
            $"[] reads from an array, and this value has the type {PgTypes.Display(array.Type)}");
}
