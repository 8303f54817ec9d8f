using System.Linq.Expressions;
using System.Reflection;
using System.Runtime.CompilerServices;
using Milena.Sql.Api;

namespace Milena.Sql.Functions.Extensions;

/// <summary>Turns a user-defined method into an overload of a function.</summary>
internal static class FunctionReader
{
    /// <exception cref="NotSupportedException">The method cannot be called by SQL.</exception>
    public static (Signature Signature, Func<object?[], SqlType, object?> Call) Read(
        MethodInfo method, SqlFunctionAttribute function)
    {
        if (!method.IsStatic || method.IsGenericMethodDefinition)
        {
            throw new NotSupportedException("it has to be static, and without type parameters");
        }

        var parameters = method.GetParameters();
        var isVariadic = parameters is [.., var last] && last.IsDefined(typeof(ParamArrayAttribute));
        var nullabilityContext = new NullabilityInfoContext();
        var arguments = new List<Argument>();
        for (var i = 0; i < parameters.Length; i++)
        {
            var isParamsArray = isVariadic && i == parameters.Length - 1;
            arguments.Add(DescribeArgument(parameters[i], nullabilityContext.Create(parameters[i]), isParamsArray));
        }

        var result = NetTypes.ToSqlType(
            method.ReturnType, method.ReturnParameter.GetCustomAttribute<SqlDecimalAttribute>());
        if (HasUnboundDecimal(result) && !arguments.Exists(argument => HasUnboundDecimal(argument.Type)))
        {
            throw new NotSupportedException(
                "its result is a decimal, and needs [return: SqlDecimal(precision, scale)]");
        }

        if (function.MakesRows && result is not ArrayType)
        {
            throw new NotSupportedException("it makes rows, and so has to give a list of them");
        }

        var signature = new Signature(
            [.. parameters.Select(parameter => parameter.Name!)],
            [.. arguments.Select(argument => argument.Type)],
            result,
            isVariadic);
        return (signature, CreateInvoker(CompileDelegate(method), arguments, isVariadic));
    }

    /// <summary>
    /// Whether the type contains a decimal that takes its precision and scale from the call's arguments.
    /// </summary>
    public static bool HasUnboundDecimal(SqlType type) => type switch
    {
        AnyType => true,
        ArrayType array => HasUnboundDecimal(array.Item),
        MapType map => HasUnboundDecimal(map.Key) || HasUnboundDecimal(map.Value),
        StructType fields => fields.Fields.Any(field => HasUnboundDecimal(field.Type)),
        _ => false,
    };

    private static Argument DescribeArgument(ParameterInfo parameter, NullabilityInfo nullability, bool isParamsArray)
    {
        var type = parameter.ParameterType;
        if (isParamsArray)
        {
            type = type.GetElementType()!;
            nullability = nullability.ElementType!;
        }

        return new Argument(
            NetTypes.ToSqlType(type, parameter.GetCustomAttribute<SqlDecimalAttribute>()),
            AcceptsNull: nullability.WriteState == NullabilityState.Nullable,
            NetTypes.CreateReader(type),
            type);
    }

    private static Func<object?[], SqlType, object?> CreateInvoker(
        Func<object?[], object?> method, List<Argument> arguments, bool isVariadic) =>
        (values, result) =>
        {
            Argument ArgumentAt(int index) => arguments[Math.Min(index, arguments.Count - 1)];
            if (values.Where((value, index) => value is null && !ArgumentAt(index).AcceptsNull).Any())
            {
                return null;
            }

            try
            {
                var netValues = new object?[values.Length];
                for (var i = 0; i < values.Length; i++)
                {
                    netValues[i] = ArgumentAt(i).Read(values[i]);
                }

                if (isVariadic)
                {
                    netValues = PackParamsArray(netValues, arguments);
                }

                return NetTypes.ToSql(method(netValues), result);
            }
            catch (Exception e) when (!FailureClassifier.IsTransient(e))
            {
                // User code may throw anything. Convert it to an exception that makes only this value null, as with
                // built-in functions.
                throw new ArgumentException(e.Message, e);
            }
        };

    /// <summary>Collects the arguments for a <c>params</c> parameter into an array.</summary>
    private static object?[] PackParamsArray(object?[] values, List<Argument> arguments)
    {
        var fixedCount = arguments.Count - 1;
        var paramsArray = Array.CreateInstance(arguments[^1].NetType, values.Length - fixedCount);
        Array.Copy(values, fixedCount, paramsArray, 0, paramsArray.Length);
        return [.. values[..fixedCount], paramsArray];
    }

    /// <summary>Compiles a delegate, to avoid the cost of reflection for each row.</summary>
    private static Func<object?[], object?> CompileDelegate(MethodInfo method)
    {
        var arguments = Expression.Parameter(typeof(object?[]));
        var typedArguments = method.GetParameters().Select((parameter, index) =>
            Expression.Convert(Expression.ArrayIndex(arguments, Expression.Constant(index)), parameter.ParameterType));
        var call = Expression.Call(method, typedArguments);
        return Expression.Lambda<Func<object?[], object?>>(Expression.Convert(call, typeof(object)), arguments)
            .Compile(preferInterpretation: !RuntimeFeature.IsDynamicCodeCompiled);
    }

    private sealed record Argument(SqlType Type, bool AcceptsNull, Func<object?, object?> Read, Type NetType);
}
