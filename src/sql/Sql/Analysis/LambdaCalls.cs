using Milena.Sql.Functions;
using Milena.Sql.Parsing;

namespace Milena.Sql.Analysis;

/// <summary>
/// Compiles calls of functions that take lambdas, such as <c>TRANSFORM(prices, price => price * 2)</c>.
/// </summary>
internal sealed class LambdaCalls(Scope scope, FunctionCatalog functions)
{
    private const int MaxDigits = 28;

    /// <param name="valueArguments">The compiled arguments, with null in the place of each lambda.</param>
    public Compiled Compile(Call call, Function function, IReadOnlyList<Compiled?> valueArguments)
    {
        var typeBindings = new Dictionary<string, SqlType>();
        for (var i = 0; i < valueArguments.Count; i++)
        {
            if (valueArguments[i]?.Type is { } type)
            {
                BindTypeVariables(function.Signature.ParameterAt(i), type, typeBindings);
            }
        }

        // Compile the lambdas first: a result may widen a type, which then applies to the other arguments too.
        var arguments = new Compiled[call.Arguments.Count];
        for (var i = 0; i < arguments.Length; i++)
        {
            if (call.Arguments[i] is Lambda lambda)
            {
                arguments[i] = CompileLambda(
                    call.Name, lambda, (LambdaType)function.Signature.ParameterAt(i), typeBindings);
            }
        }

        for (var i = 0; i < arguments.Length; i++)
        {
            if (valueArguments[i] is not { } argument)
            {
                continue;
            }

            if (function.Signature.ParameterAt(i) is AnyType any
                && typeBindings.TryGetValue(any.Name, out var boundType))
            {
                argument = argument.As(boundType);
            }

            arguments[i] = argument;
        }

        var result = Signature.Bind(function.Signature.Result, typeBindings);
        return new Compiled(result, row => ExpressionCompiler.Invoke(function, result, arguments, row));
    }

    private static void BindTypeVariables(SqlType parameter, SqlType argument, Dictionary<string, SqlType> typeBindings)
    {
        switch (parameter, argument)
        {
            case (AnyType any, _):
                typeBindings[any.Name] = argument;
                break;
            case (ArrayType left, ArrayType right):
                BindTypeVariables(left.Item, right.Item, typeBindings);
                break;
            case (MapType left, MapType right):
                BindTypeVariables(left.Key, right.Key, typeBindings);
                BindTypeVariables(left.Value, right.Value, typeBindings);
                break;
        }
    }

    /// <summary>Compiles a lambda. Its parameters are appended to the columns of the row.</summary>
    private Compiled CompileLambda(
        string function, Lambda lambda, LambdaType type, Dictionary<string, SqlType> typeBindings)
    {
        if (lambda.Parameters.Count != type.Parameters.Count)
        {
            throw new SqlException(
                $"The function takes {type.Parameters.Count} parameters, and {lambda.Parameters.Count} are named: "
                    + $"{string.Join(", ", lambda.Parameters)}.");
        }

        var parameters = lambda.Parameters.Select(
            (name, index) => new ScopeColumn(null, name, Signature.Bind(type.Parameters[index], typeBindings)))
            .ToList();
        // Lambda parameters shadow columns with the same name.
        var outerColumns = scope.Columns
            .Select(column => lambda.Parameters.Contains(column.Name) ? column with { Name = "" } : column);
        var lambdaScope = new Scope([.. outerColumns, .. parameters]);
        var body = new ExpressionCompiler(lambdaScope, functions, isLambda: true).Compile(lambda.Body);
        if (body.Type is not null)
        {
            if (type.Result is AnyType any && !typeBindings.TryAdd(any.Name, body.Type))
            {
                var boundType = typeBindings[any.Name];
                if (!CanHold(boundType, body.Type))
                {
                    typeBindings[any.Name] = FindWiderType(boundType, body.Type)
                        ?? throw new SqlException(
                            $"The function given to {function} gives {body.Type} where it got {boundType}. CAST one to the type of the other.");
                    // The parameters may have the widened type too, so the body must be compiled again.
                    return CompileLambda(function, lambda, type, typeBindings);
                }

                body = body.As(boundType);
            }
            else if (type.Result is not AnyType && type.Result != body.Type)
            {
                throw new SqlException(
                    $"The function given to another has to give {type.Result}, and gives {body.Type}.");
            }
        }

        return new Compiled(type, row => (Func<object?[], object?>)(values => body.Evaluate([.. row, .. values])));
    }

    /// <summary>
    /// Whether <paramref name="type"/> can hold values of <paramref name="given"/> without losing digits.
    /// </summary>
    private static bool CanHold(SqlType type, SqlType given) => (type, given) switch
    {
        (DecimalType left, DecimalType right) => right.Scale <= left.Scale,
        (DecimalType, _) when given != SqlType.Double => given.IsNumber,
        _ => Casts.Common(type, given) == type,
    };

    /// <summary>
    /// Finds a type that can hold both types. A decimal is widened to the maximum precision, because an accumulated sum
    /// may need more digits with every item.
    /// </summary>
    private static SqlType? FindWiderType(SqlType type, SqlType given)
    {
        if (!type.IsNumber)
        {
            return null;
        }

        var common = Casts.Common(type, given);
        if (common is not DecimalType commonDecimal)
        {
            return common;
        }

        var canWiden = commonDecimal.Scale <= MaxDigits && type is not DecimalType { Precision: MaxDigits };
        return canWiden ? new DecimalType(MaxDigits, commonDecimal.Scale) : null;
    }
}
