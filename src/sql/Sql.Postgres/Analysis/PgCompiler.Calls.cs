using Milena.Sql.Analysis;
using Milena.Sql.Functions;
using Milena.Sql.Parsing;
using Milena.Sql.Postgres.Functions;

namespace Milena.Sql.Postgres.Analysis;

/// <summary>Calls of functions.</summary>
internal sealed partial class PgCompiler
{
    /// <summary>Compiles the call of a function that returns rows.</summary>
    /// <returns>
    /// An expression whose SQL type is that of a single row's value. It evaluates to an
    /// <c>IEnumerable&lt;object?&gt;</c>, or to null for no rows.
    /// </returns>
    public Compiled CompileTableFunction(Call call)
    {
        var arguments = call.Arguments.Select(Compile).ToArray();
        if (TryCompileOverload(call.Name, arguments) is not { } rows)
        {
            throw CreateUndefinedFunctionError(call.Name, arguments);
        }

        return rows;
    }

    /// <summary>The error for a call that fits no function.</summary>
    public static SqlException CreateUndefinedFunctionError(string name, IEnumerable<Compiled> arguments) =>
        SqlError.Of(
            SqlError.UndefinedFunction,
            $"function {name.ToLowerInvariant()}({string.Join(", ", arguments.Select(GetDisplayType))}) does not exist");

    private Compiled CompileCall(Call call)
    {
        var name = call.Name.ToLowerInvariant();
        if (call.Over is not null)
        {
            throw SqlError.Of(SqlError.WindowingError, "window functions are not allowed here");
        }

        if (others?.IsAggregate(call) is true)
        {
            throw SqlError.Of(SqlError.GroupingError, "aggregate functions are not allowed here");
        }

        // DISTINCT, FILTER, ORDER BY and a * argument are valid only for aggregates.
        if (call is not { IsDistinct: false, Filter: null, OrderBy: [], Arguments: not [Star] })
        {
            throw SqlError.Of(SqlError.WrongObjectType, $"{name} is not an aggregate function");
        }

        if (PgFunctions.All.IsTable(call.Name))
        {
            throw SqlError.Of(SqlError.FeatureNotSupported, $"the set-returning function {name} is not allowed here");
        }

        Compiled[] arguments = [.. call.Arguments.Select(CompileOperand)];
        return (call.Name, arguments) switch
        {
            ("COALESCE", [_, ..]) => CompileCoalesce(arguments),
            ("GREATEST" or "LEAST", [_, ..]) => CompileGreatestOrLeast(call.Name, arguments),
            ("NULLIF", [var value, var other]) => CompileNullIf(value, other),
            ("MOD", [var left, var right]) => CompileOperator("%", left, right),
            ("PG_TYPEOF", [var value]) => CompilePgTypeOf(value),
            _ when PgFunctions.All.Has(call.Name) =>
                TryCompileOverload(call.Name, arguments) ?? throw CreateUndefinedFunctionError(call.Name, arguments),
            (_, [var value]) when PgTypes.Find(name) is { } type && !PgTypes.IsAbsent(type) => CastTo(value, type),
            _ => CompileKsqlCall(call.Name, arguments),
        };
    }

    private Compiled CompilePgTypeOf(Compiled value) =>
        CreateConstant(
            PgTypes.RegType, context.Catalog.OidOf(PgTypes.RegType, PgTypes.NameOf(CastUntypedToText(value).Type!)));

    private Compiled CompileCoalesce(Compiled[] arguments)
    {
        var (type, values) = Unify(arguments, "COALESCE");
        return CreateExpression(type, values, row =>
        {
            object? value = null;
            for (var i = 0; i < values.Length && value is null; i++)
            {
                value = values[i].Evaluate(row);
            }

            return value;
        });
    }

    private Compiled CompileGreatestOrLeast(string name, Compiled[] arguments)
    {
        var (type, values) = Unify(arguments, name);
        var sign = name == "LEAST" ? "<" : ">";
        var isBetter = CompileOperator(sign, CreateSlot(type, 0), CreateSlot(type, 1));
        return CreateExpression(type, values, row =>
        {
            object? best = null;
            foreach (var value in values)
            {
                var candidate = value.Evaluate(row);
                if (best is null || isBetter.Evaluate([candidate, best]) is true)
                {
                    best = candidate;
                }
            }

            return best;
        });
    }

    private Compiled CompileNullIf(Compiled value, Compiled other)
    {
        if (value.IsUntyped)
        {
            value = CastTo(value, FindCommonType(value, other)!);
        }

        // The result has the type of the comparison, unless both are integers or texts.
        var type = value.Type!;
        if (FindCommonType(value, other) is { } common
            && PgTypes.RankOf(common) >= PgArithmetic.NumericRank
            && value.Type != PgTypes.Real)
        {
            type = common;
        }

        value = CastTo(value, type);
        var isEqual = CompileOperandTest("=", value, other);
        return CreateExpression(type, [value, other], row =>
        {
            var operand = value.Evaluate(row);
            return isEqual(operand, row) is true ? null : operand;
        });
    }

    /// <summary>
    /// Compiles a call to a ksqlDB or user-defined function. Such functions use ksqlDB's semantics and types, so the
    /// arguments are converted.
    /// </summary>
    private Compiled CompileKsqlCall(string name, Compiled[] arguments)
    {
        if (others is null || !others.Has(name) || others.HasTableFunction(name) || others.HasAggregate(name))
        {
            throw CreateUndefinedFunctionError(name, arguments);
        }

        var ksqlArguments = System.Array.ConvertAll(arguments, CastToKsqlType);
        try
        {
            var (function, parameters, result) = others.Find(
                name, [.. ksqlArguments.Select(argument => argument.Type)]);
            for (var i = 0; i < ksqlArguments.Length; i++)
            {
                if (parameters[i] is not AnyType)
                {
                    ksqlArguments[i] = ksqlArguments[i].As(parameters[i]);
                }
            }

            var wholeRow = new Compiled(null, row => row);
            return CreateStrictCall(
                result, wholeRow, row => ExpressionCompiler.Invoke(function, result, ksqlArguments, (object?[])row));
        }
        catch (SqlException e) when (e.State is null)
        {
            throw CreateUndefinedFunctionError(name, arguments);
        }
    }

    private Compiled CastToKsqlType(Compiled value)
    {
        if (value.Type is not { } type)
        {
            return value;
        }

        var isStringInKsql = PgTypes.IsText(type) || PgTypes.IsJson(type) || type == PgTypes.Uuid;
        if (value.IsUntyped || isStringInKsql)
        {
            return CastTo(value, SqlType.String);
        }

        if (type == PgTypes.Smallint)
        {
            return CastTo(value, SqlType.Integer);
        }

        if (type == PgTypes.Numeric && value.IsConstant && value.Evaluate([]) is { } number)
        {
            return value with { Type = Decimals.InferLiteralType(number) };
        }

        if (type == PgTypes.Numeric || type == PgTypes.Real)
        {
            return CastTo(value, SqlType.Double);
        }

        // ksqlDB counts time in milliseconds.
        if (PgTypes.IsTimestamp(type))
        {
            return CreateStrictCall(SqlType.Timestamp, value, FloorToMilliseconds);
        }

        if (type == SqlType.Time)
        {
            return CreateStrictCall(SqlType.Time, value, time => (int)(PgTimes.MicrosOf(time) / 1000));
        }

        return value;
    }

    private static object FloorToMilliseconds(object timestamp)
    {
        if (timestamp is not PreciseTime precise)
        {
            return timestamp;
        }

        return (precise.Micros - PgTimes.Modulo(precise.Micros, 1000)) / 1000;
    }

    /// <returns>Null if no function or operator of this name takes the arguments.</returns>
    private Compiled? TryCompileOverload(string name, Compiled[] arguments)
    {
        var argumentTypes = arguments.Select(argument => argument.IsUntyped ? null : argument.Type);
        if (PgFunctions.All.Find(name, [.. argumentTypes]) is not var (overload, types, result))
        {
            return null;
        }

        var values = arguments.Select((argument, index) => CastTo(argument, types[index])).ToArray();

        // A zero-based vector keeps its own type, so that the function knows its lower bound.
        var callTypes = arguments.Select(
            (argument, index) => PgTypes.FirstIndexOf(argument.Type) == 0 ? argument.Type! : types[index]);
        var call = new PgCall(context, [.. callTypes], result);
        var body = overload.Body;
        var takesNull = overload.AcceptsNull;
        if (overload.IsVolatile || overload.IsTable || !values.All(value => value.IsConstant))
        {
            return new Compiled(result, InvokeFunction);
        }

        return CreateExpression(result, values, row => context.TrackConstantSize(InvokeFunction(row)));

        object? InvokeFunction(object?[] row)
        {
            var argumentValues = new object?[values.Length];
            var bytes = 0L;
            for (var i = 0; i < argumentValues.Length; i++)
            {
                argumentValues[i] = values[i].Evaluate(row);
                if (argumentValues[i] is null && !takesNull)
                {
                    return null;
                }

                if (argumentValues.Length > Sizes.FewValues)
                {
                    Sizes.CountAgainstLimit(argumentValues[i], ref bytes);
                }
            }

            try
            {
                // Check the result's size, because nested calls that escape or encode can double a string's length each
                // time.
                var value = body(call, argumentValues);
                PgText.CheckLimit(value switch { string text => text.Length, byte[] data => data.Length, _ => 0 });
                return value;
            }
            catch (Exception e) when (PgErrors.IsValueError(e))
            {
                throw PgErrors.Translate(e);
            }
        }
    }
}
