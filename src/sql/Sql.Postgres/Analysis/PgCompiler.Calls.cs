using Milena.Sql.Analysis;
using Milena.Sql.Functions;
using Milena.Sql.Parsing;
using Milena.Sql.Postgres.Functions;

namespace Milena.Sql.Postgres.Analysis;

/// <summary>Calls of functions.</summary>
internal sealed partial class PgCompiler
{
    /// <summary>Compiles the call of a function that returns rows.</summary>
    /// <returns>The type is that of one row's value. The value is an <c>IEnumerable&lt;object?&gt;</c>, or null for no rows.</returns>
    public Compiled Table(Call call)
    {
        var arguments = call.Arguments.Select(Compile).ToArray();
        if (Apply(call.Name, arguments) is not { } rows)
        {
            throw NoFunction(call.Name, arguments);
        }

        return rows;
    }

    /// <summary>The error for a call that fits no function.</summary>
    public static SqlException NoFunction(string name, IEnumerable<Compiled> arguments) =>
        SqlError.Of(SqlError.UndefinedFunction, $"function {name.ToLowerInvariant()}({string.Join(", ", arguments.Select(Shown))}) does not exist");

    private Compiled Call(Call call)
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

        if (call is not { IsDistinct: false, Filter: null, OrderBy: [], Arguments: not [Star] })
        {
            throw SqlError.Of(SqlError.WrongObjectType, $"{name} is not an aggregate function");
        }

        if (PgFunctions.All.IsTable(call.Name))
        {
            throw SqlError.Of(SqlError.FeatureNotSupported, $"the set-returning function {name} is not allowed here");
        }

        Compiled[] arguments = [.. call.Arguments.Select(Operand)];
        return (call.Name, arguments) switch
        {
            ("COALESCE", [_, ..]) => Coalesce(arguments),
            ("GREATEST" or "LEAST", [_, ..]) => Extreme(call.Name, arguments),
            ("NULLIF", [var value, var other]) => NullIf(value.IsUntyped ? Cast(value, TypeOf(value, other)!) : value, other),
            ("MOD", [var left, var right]) => Operator("%", left, right),
            ("PG_TYPEOF", [var value]) => Constant(PgTypes.RegType, context.Catalog.OidOf(PgTypes.RegType, PgTypes.NameOf(Settled(value).Type!))),
            _ when PgFunctions.All.Has(call.Name) => Apply(call.Name, arguments) ?? throw NoFunction(call.Name, arguments),
            (_, [var value]) when PgTypes.Find(name) is { } type && !PgTypes.IsAbsent(type) => Cast(value, type),
            _ => Other(call.Name, arguments),
        };
    }

    private Compiled Coalesce(Compiled[] arguments)
    {
        var (type, values) = Unify(arguments, "COALESCE");
        return Of(type, values, row =>
        {
            object? value = null;
            for (var i = 0; i < values.Length && value is null; i++)
            {
                value = values[i].Evaluate(row);
            }

            return value;
        });
    }

    private Compiled Extreme(string name, Compiled[] arguments)
    {
        var (type, values) = Unify(arguments, name);
        var beats = Operator(name == "LEAST" ? "<" : ">", Slot(type, 0), Slot(type, 1));
        return Of(type, values, row => values.Select(value => value.Evaluate(row))
            .Aggregate((best, next) => best is null || beats.Evaluate([next, best]) is true ? next : best));
    }

    private Compiled NullIf(Compiled value, Compiled other)
    {
        // The result has the type of the comparison, unless both are integers or texts.
        var type = TypeOf(value, other) is { } common && PgTypes.RankOf(common) > 2 && value.Type != PgTypes.Real ? common : value.Type!;
        value = Cast(value, type);
        var isEqual = Test("=", value, other);
        return Of(type, [value, other], row => value.Evaluate(row) is var known && isEqual(known, row) is not true ? known : null);
    }

    /// <summary>Calls a function of ksqlDB or of a user. Such a function has its own meaning, and its own types.</summary>
    private Compiled Other(string name, Compiled[] arguments)
    {
        if (others is null || !others.Has(name) || others.HasTable(name) || others.HasAggregate(name))
        {
            throw NoFunction(name, arguments);
        }

        var plain = System.Array.ConvertAll(arguments, ForKsql);
        try
        {
            var (function, parameters, result) = others.Find(name, [.. plain.Select(argument => argument.Type)]);
            plain = [.. plain.Select((argument, index) => parameters[index] is AnyType ? argument : argument.As(parameters[index]))];
            return Strict(result, new Compiled(null, row => row), row => ExpressionCompiler.Invoke(function, result, plain, (object?[])row));
        }
        catch (SqlException e) when (e.State is null)
        {
            throw NoFunction(name, arguments);
        }
    }

    private Compiled ForKsql(Compiled value) => value.Type switch
    {
        null => value,
        _ when value.IsUntyped || PgTypes.IsText(value.Type) || PgTypes.IsJson(value.Type) || value.Type == PgTypes.Uuid =>
            Cast(value, SqlType.String),
        _ when value.Type == PgTypes.Smallint => Cast(value, SqlType.Integer),
        _ when value.Type == PgTypes.Numeric && value.IsConstant && value.Evaluate([]) is { } number => value with { Type = Decimals.TypeOf(number) },
        _ when value.Type == PgTypes.Numeric || value.Type == PgTypes.Real => Cast(value, SqlType.Double),
        _ when PgTypes.IsTimestamp(value.Type) =>
            Strict(SqlType.Timestamp, value, time => time is PreciseTime fine ? (fine.Micros - PgTimes.Modulo(fine.Micros, 1000)) / 1000 : time),
        _ when value.Type == SqlType.Time => Strict(SqlType.Time, value, time => (int)(PgTimes.MicrosOf(time) / 1000)),
        _ => value,
    };

    /// <returns>Null if no function or operator of this name takes the arguments.</returns>
    private Compiled? Apply(string name, Compiled[] arguments)
    {
        if (PgFunctions.All.Find(name, [.. arguments.Select(argument => argument.IsUntyped ? null : argument.Type)]) is not var (form, types, result))
        {
            return null;
        }

        var values = arguments.Select((argument, index) => Cast(argument, types[index])).ToArray();
        var call = new PgCall(
            context, [.. arguments.Select((argument, index) => PgTypes.FirstIndexOf(argument.Type) == 0 ? argument.Type! : types[index])], result);
        var body = form.Body;
        var takesNull = form.AcceptsNull;
        return form.IsVolatile || form.IsTable || !values.All(value => value.IsConstant)
            ? new Compiled(result, Invoke)
            : Of(result, values, row => context.Keep(Invoke(row)));

        object? Invoke(object?[] row)
        {
            var given = new object?[values.Length];
            var bytes = 0L;
            for (var i = 0; i < given.Length; i++)
            {
                if ((given[i] = values[i].Evaluate(row)) is null && !takesNull)
                {
                    return null;
                }

                if (given.Length > Sizes.FewValues)
                {
                    Sizes.Counted(given[i], ref bytes);
                }
            }

            try
            {
                // Functions that escape or encode can double a text with each call.
                var value = body(call, given);
                PgText.CheckLimit(value switch { string text => text.Length, byte[] data => data.Length, _ => 0 });
                return value;
            }
            catch (Exception e) when (PgErrors.IsValueError(e))
            {
                throw PgErrors.Of(e);
            }
        }
    }
}
