using System.Runtime.CompilerServices;
using Milena.Patterns;

namespace Milena.Schemas.Rules;

/// <summary>A function of JSONata: built in, written in an expression, or a regular expression.</summary>
/// <param name="Takes">The number of its parameters.</param>
/// <param name="Code">May return a <see cref="JsonataCall"/>, a tail call that the caller then runs.</param>
/// <param name="Signature">Null if it takes any arguments.</param>
internal sealed record JsonataFunction(
    int Takes, Func<IReadOnlyList<object?>, object?> Code, JsonataSignature? Signature = null)
{
    /// <summary>Names the function in errors.</summary>
    public string Name { get; init; } = "A function";

    /// <summary>Set if the function is a regular expression.</summary>
    public RegularExpression? Pattern { get; init; }

    public object? Apply(IReadOnlyList<object?> arguments) =>
        new JsonataCall(this, arguments, JsonataValues.Nothing).Run();

    /// <summary>
    /// Calls the function as <c>$map</c> and similar functions do: with only as many arguments as it has parameters.
    /// </summary>
    public object? Call(params IReadOnlyList<object?> arguments) => Apply([.. arguments.Take(Math.Max(1, Takes))]);
}

/// <summary>
/// A pending call. A function that ends with a call returns it, so that tail recursion needs no stack.
/// </summary>
/// <param name="Context">The context value, which replaces an omitted argument if the signature allows that.</param>
internal sealed record JsonataCall(JsonataFunction Function, IReadOnlyList<object?> Arguments, object? Context)
{
    public object? Run()
    {
        // Check the stack here too: composed functions, as from '~>', call each other without passing through the
        // evaluator.
        RuntimeHelpers.EnsureSufficientExecutionStack();
        object? result = this;
        while (result is JsonataCall(var function, var arguments, var context) call)
        {
            if (function.Signature is { } signature)
            {
                arguments = signature.BindArguments(arguments, context) ?? throw call.CreateArgumentError();
            }

            result = function.Code(arguments);
        }

        return result;
    }

    public JsonataException CreateArgumentError() =>
        new($"{Function.Name} does not take ({string.Join(", ", Arguments.Select(argument => JsonataText.Of(argument)))}).");
}

/// <summary>A built-in function of JSONata.</summary>
/// <param name="Signature">In the notation of <see cref="JsonataSignature"/>.</param>
/// <param name="Apply">
/// Receives a value or <see cref="JsonataValues.Nothing"/> for each parameter. Returns null to reject the arguments,
/// and <see cref="Null"/> if the result is JSON null.
/// </param>
/// <param name="TakesNothing">
/// Whether the function runs even if its first argument is missing. If not, the result is then missing too.
/// </param>
internal sealed record JsonataBuiltIn(
    string Signature, Func<IReadOnlyList<object?>, object?> Apply, bool TakesNothing = false)
{
    public static object Null { get; } = new();
}
