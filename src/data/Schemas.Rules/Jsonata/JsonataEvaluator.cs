using System.Runtime.CompilerServices;
using System.Text.RegularExpressions;

namespace Milena.Schemas.Rules;

/// <summary>The variables of one block or function call, linked to the enclosing scope.</summary>
internal sealed class JsonataScope(JsonataScope? outer)
{
    private readonly Dictionary<string, object?> _values = [];

    public object? Find(string name)
    {
        for (var scope = this; scope is not null; scope = scope.Outer)
        {
            if (scope._values.TryGetValue(name, out var value))
            {
                return value;
            }
        }

        return JsonataValues.Nothing;
    }

    public void Set(string name, object? value) => _values[name] = value;

    private JsonataScope? Outer { get; } = outer;
}

/// <summary>Evaluates a JSONata expression for one input.</summary>
internal sealed class JsonataEvaluator
{
    /// <summary>Bounds the depth of the evaluation, because functions may be recursive.</summary>
    private const int MaxDepth = 500;

    /// <summary>Bounds the evaluation to a few seconds, because an expression could run forever.</summary>
    private const int MaxSteps = 10_000_000;

    private static readonly object Nothing = JsonataValues.Nothing;
    private static readonly JsonataSignature UpdateSignature = new("(oa)");

    private readonly object? _root;

    /// <summary>
    /// The input of the first step of a path. A root array is wrapped, so that this step sees one value and only the
    /// next sees its items.
    /// </summary>
    private readonly object? _wrappedRoot;
    private int _depth;
    private int _steps;

    private JsonataEvaluator(object? root)
    {
        _root = root;
        _wrappedRoot = root is IReadOnlyList<object?> ? new JsonataList(isFound: false) { root } : root;
    }

    /// <returns><see cref="JsonataValues.Nothing"/> if the expression matches nothing.</returns>
    /// <exception cref="JsonataException">The expression fails with this input.</exception>
    public static object? Evaluate(JsonataNode expression, object? input)
    {
        var evaluator = new JsonataEvaluator(input);
        try
        {
            return evaluator.Evaluate(expression, evaluator._wrappedRoot, new JsonataScope(null));
        }
        catch (InsufficientExecutionStackException e)
        {
            throw new JsonataException("The expression calls itself or nests values too many levels deep.", e);
        }
        catch (RegexMatchTimeoutException e)
        {
            throw new JsonataException("A pattern takes too long.", e);
        }
    }

    /// <param name="isTailPosition">
    /// Whether the node is in tail position. A call is then returned, and the function's caller runs it.
    /// </param>
    private object? Evaluate(JsonataNode node, object? input, JsonataScope scope, bool isTailPosition = false)
    {
        if (_depth >= MaxDepth)
        {
            throw new JsonataException($"The expression calls itself more than {MaxDepth} levels deep.");
        }

        _steps++;
        if (_steps > MaxSteps)
        {
            throw new JsonataException("The expression takes too long.");
        }

        // The depth limit alone does not protect the stack: functions that call other functions use more of it per
        // level.
        RuntimeHelpers.EnsureSufficientExecutionStack();
        _depth++;
        object? value;
        if (node.Kind is JsonataKind.Name or JsonataKind.Path)
        {
            value = WalkPath(node, input, scope);
        }
        else
        {
            // A call can be deferred to the caller only if its result needs no further processing here.
            var allowsTailCall = isTailPosition && node is { Filters: [], Group: null, KeepsArray: false };
            value = ApplyFilters(node, EvaluateWithoutFilters(node, input, scope, allowsTailCall), scope);
        }

        if (node.Group is { } group)
        {
            value = MakeObject(group, value, scope);
        }

        _depth--;
        return JsonataValues.Collapse(value);
    }

    /// <param name="isLast">Whether the node is in tail position.</param>
    private object? EvaluateWithoutFilters(JsonataNode node, object? input, JsonataScope scope, bool isLast)
    {
        switch (node.Kind)
        {
            case JsonataKind.Literal:
                return node.Value;
            case JsonataKind.Name:
                return LookUpField(node.Text, input);
            case JsonataKind.Variable:
                return LookUpVariable(node.Text, input, scope);
            case JsonataKind.Wildcard:
                var members = new JsonataList();
                foreach (var member in input is ValueMap map
                    ? [.. map.Values]
                    : GetContextValue(input) as IReadOnlyList<object?> ?? [])
                {
                    members.AddFlattened(member);
                }

                return members;
            case JsonataKind.Descendants:
                var descendants = new JsonataList();
                AddDescendants(input, descendants);
                return descendants;
            case JsonataKind.Binary:
                return ApplyOperator(node, input, scope);
            case JsonataKind.Negation:
                var number = Evaluate(node.Parts[0], input, scope);
                return number == Nothing ? Nothing : JsonataValues.Negate(number);
            case JsonataKind.Array:
                return MakeArray(node, input, scope);
            case JsonataKind.Object:
                return MakeObject(node, input, scope);
            case JsonataKind.Block:
                return EvaluateBlock(node, input, new JsonataScope(scope), isLast);
            case JsonataKind.Condition:
                return EvaluateCondition(node, input, scope, isLast);
            case JsonataKind.Binding:
                var bound = Evaluate(node.Parts[0], input, scope);
                scope.Set(node.Text, bound);
                return bound;
            case JsonataKind.Call:
                var call = new JsonataCall(
                    ResolveCalledFunction(node, input, scope),
                    [.. node.Parts.Skip(1).Select(argument => Evaluate(argument, input, scope))],
                    GetContextValue(input));
                return isLast ? call : call.Run();
            case JsonataKind.PartialCall:
                return BindPartialArguments(
                    ResolveCalledFunction(node, input, scope),
                    [.. node.Parts.Skip(1).Select(argument =>
                        argument.Kind == JsonataKind.Placeholder ? argument : Evaluate(argument, input, scope))]);
            case JsonataKind.Lambda:
                return new JsonataFunction(
                    node.Parameters.Count, Signature: node.Value as JsonataSignature, Code: arguments =>
                    {
                        var bodyScope = new JsonataScope(scope);
                        for (var i = 0; i < node.Parameters.Count; i++)
                        {
                            bodyScope.Set(node.Parameters[i], i < arguments.Count ? arguments[i] : Nothing);
                        }

                        return Evaluate(node.Parts[0], input, bodyScope, isTailPosition: true);
                    });
            case JsonataKind.Update:
                return new JsonataFunction(1, arguments => ApplyTransform(node, arguments[0], scope), UpdateSignature);
            default:
                throw new JsonataException("A question mark stands for an argument, and not alone.");
        }
    }

    private object? LookUpVariable(string name, object? input, JsonataScope scope)
    {
        // The name has no leading dollar sign, so these two cases are $ (the context value) and $$ (the root).
        switch (name)
        {
            case "":
                return GetContextValue(input);
            case "$":
                return _root;
            default:
                var value = scope.Find(name);
                return value != Nothing ? value : JsonataFunctions.Find(name) ?? Nothing;
        }
    }

    private object? EvaluateBlock(JsonataNode block, object? input, JsonataScope scope, bool isTailPosition)
    {
        var result = Nothing;
        for (var i = 0; i < block.Parts.Count; i++)
        {
            result = Evaluate(block.Parts[i], input, scope, isTailPosition && i == block.Parts.Count - 1);
        }

        return result;
    }

    private object? EvaluateCondition(JsonataNode node, object? input, JsonataScope scope, bool isTailPosition)
    {
        var test = Evaluate(node.Parts[0], input, scope);
        if (JsonataValues.IsTrue(test))
        {
            return Evaluate(node.Parts[1], input, scope, isTailPosition);
        }

        var hasElseBranch = node.Parts.Count > 2;
        return hasElseBranch ? Evaluate(node.Parts[2], input, scope, isTailPosition) : Nothing;
    }

    private object? GetContextValue(object? input) => ReferenceEquals(input, _wrappedRoot) ? _root : input;

    /// <summary>Evaluates a path: applies each step to every result of the previous step.</summary>
    private object? WalkPath(JsonataNode path, object? input, JsonataScope scope)
    {
        var steps = path.Kind == JsonataKind.Path ? path.Parts : [path];
        var current = steps[0].Kind == JsonataKind.Variable || input is not IReadOnlyList<object?> list
            ? [input]
            : list;
        for (var i = 0; i < steps.Count && current.Count > 0; i++)
        {
            var step = steps[i];
            if (step.Kind == JsonataKind.Sort)
            {
                var sorted = new JsonataList();
                sorted.AddFlattened(ApplyFilters(step, SortByTerms(step, current, scope), scope));
                current = sorted;
                continue;
            }

            if (i == 0 && step.Kind == JsonataKind.Array)
            {
                current = JsonataValues.ListOf(Evaluate(step, input, scope));
                continue;
            }

            var found = new List<object?>();
            foreach (var item in current)
            {
                // Look up a name directly. Evaluate would treat it as a path of its own, and recurse endlessly.
                var value = step.Kind == JsonataKind.Name
                    ? JsonataValues.Collapse(ApplyFilters(step, LookUpField(step.Text, item), scope))
                    : Evaluate(step, item, scope);
                if (value != Nothing)
                {
                    found.Add(value);
                }
            }

            if (i == steps.Count - 1 && found is [IReadOnlyList<object?> only and not JsonataList { IsSequence: true }])
            {
                // An array from the data stays an array, even with a single item.
                current = only;
                break;
            }

            var flat = new JsonataList();
            foreach (var value in found)
            {
                if (step.Kind == JsonataKind.Array && i == steps.Count - 1)
                {
                    flat.Add(value);
                }
                else
                {
                    flat.AddFlattened(value);
                }
            }

            current = flat;
        }

        if (!path.KeepsArray)
        {
            return current;
        }

        var resultArray = new JsonataList { KeepsArray = true };
        if (steps[^1].Kind == JsonataKind.Array && current is JsonataList { IsSequence: false })
        {
            resultArray.Add(current);
        }
        else
        {
            resultArray.AddRange(current);
        }

        return resultArray.Count == 0 ? Nothing : resultArray;
    }

    /// <summary>The field of an object, or that field of each item of an array.</summary>
    public static object? LookUpField(string name, object? input)
    {
        RuntimeHelpers.EnsureSufficientExecutionStack();
        RuleBudget.Spend();
        if (input is ValueMap map)
        {
            return map.TryGet(name, out var value) ? value : Nothing;
        }

        var found = new JsonataList();
        foreach (var item in input as IReadOnlyList<object?> ?? [])
        {
            found.AddFlattened(LookUpField(name, item));
        }

        return JsonataValues.Collapse(found);
    }

    private static void AddDescendants(object? value, JsonataList descendants)
    {
        RuntimeHelpers.EnsureSufficientExecutionStack();
        RuleBudget.Spend();
        if (value is not IReadOnlyList<object?> list)
        {
            descendants.Add(value);
            list = value is ValueMap map ? [.. map.Values] : [];
        }

        foreach (var item in list)
        {
            AddDescendants(item, descendants);
        }
    }

    private object? ApplyFilters(JsonataNode node, object? value, JsonataScope scope)
    {
        foreach (var filter in node.Filters)
        {
            var items = JsonataValues.ListOf(value);
            var selected = new JsonataList();
            if (filter is { Kind: JsonataKind.Literal, Value: long or double })
            {
                var at = ToListIndex(filter.Value, items.Count);
                if (at >= 0 && at < items.Count)
                {
                    // An item that is an array stays an array, even with a single item.
                    selected = new JsonataList(isFound: items[at] is not IReadOnlyList<object?>);
                    selected.AddFlattened(items[at]);
                }
            }
            else
            {
                for (var i = 0; i < items.Count; i++)
                {
                    var test = Evaluate(filter, items[i], scope);
                    var positions = JsonataValues.ListOf(test);
                    RuleBudget.Spend(positions.Count);
                    var selectsByPosition = positions.Count > 0 && positions.All(ValueOrder.IsNumber);
                    var isSelected = selectsByPosition
                        ? positions.Any(position => ToListIndex(position, items.Count) == i)
                        : JsonataValues.IsTrue(test);
                    if (isSelected)
                    {
                        selected.Add(items[i]);
                    }
                }
            }

            value = selected;
        }

        if (node.KeepsArray && value is JsonataList { IsSequence: true, Count: > 0 } found)
        {
            found.KeepsArray = true;
        }

        return value;
    }

    /// <summary>Converts a number in a filter to an index. Negative numbers count from the end.</summary>
    private static int ToListIndex(object? position, int count)
    {
        var at = Math.Floor(JsonataValues.NumberOf(position)!.Value);
        return (int)Math.Clamp(at < 0 ? at + count : at, -1, int.MaxValue);
    }

    private JsonataList MakeArray(JsonataNode node, object? input, JsonataScope scope)
    {
        var array = new JsonataList(isFound: false);
        foreach (var part in node.Parts)
        {
            var value = Evaluate(part, input, scope);
            if (part.Kind == JsonataKind.Array)
            {
                array.Add(value);
            }
            else
            {
                array.AddFlattened(value);
            }
        }

        return array;
    }

    /// <summary>Evaluates an object constructor. Input items with the same key are grouped into one member.</summary>
    private ValueMap MakeObject(JsonataNode node, object? input, JsonataScope scope)
    {
        var groups = new OrderedDictionary<string, (JsonataList Items, int Member)>();
        var items = input == Nothing || input is IReadOnlyList<object?> { Count: 0 }
            ? [Nothing]
            : JsonataValues.ListOf(input);
        foreach (var item in items)
        {
            for (var i = 0; i < node.Parts.Count; i += 2)
            {
                var key = Evaluate(node.Parts[i], item, scope);
                if (key == Nothing)
                {
                    continue;
                }

                var name = key as string
                    ?? throw new JsonataException($"The key {JsonataText.Of(key)} of an object is no string.");
                if (!groups.TryGetValue(name, out var group))
                {
                    group = ([], i);
                    groups[name] = group;
                }

                if (group.Member != i)
                {
                    throw new JsonataException($"Two members of an object have the key '{name}'.");
                }

                group.Items.AddFlattened(item);
            }
        }

        RuleBudget.SpendOnMap();
        var result = new ValueMap();
        foreach (var (name, (group, member)) in groups)
        {
            var value = Evaluate(
                node.Parts[member + 1], group.Count == 0 ? Nothing : JsonataValues.Collapse(group), scope);
            if (value != Nothing)
            {
                result[name] = value;
            }
        }

        return result;
    }

    private JsonataList SortByTerms(JsonataNode node, IReadOnlyList<object?> items, JsonataScope scope)
    {
        var keyed = items.Select(
            item => (Item: item, Keys: node.Parts.Select(term => Evaluate(term, item, scope)).ToArray())).ToList();
        var sorted = new JsonataList();
        sorted.AddRange(JsonataValues.Sort(keyed, (left, right) =>
        {
            for (var i = 0; i < left.Keys.Length; i++)
            {
                var order = Compare(left.Keys[i], right.Keys[i]);
                if (order != 0)
                {
                    return node.Descending[i] && left.Keys[i] != Nothing && right.Keys[i] != Nothing ? -order : order;
                }
            }

            return 0;
        }).Select(item => item.Item));
        return sorted;

        // Items without the key come last, in both directions.
        static int Compare(object? left, object? right)
        {
            if (left == Nothing)
            {
                return right == Nothing ? 0 : 1;
            }

            if (right == Nothing)
            {
                return -1;
            }

            var areComparable = (left is string && right is string)
                || (ValueOrder.IsNumber(left) && ValueOrder.IsNumber(right));
            if (!areComparable)
            {
                throw new JsonataException("Only numbers can be sorted among numbers, and strings among strings.");
            }

            return ValueOrder.Compare(left, right) ?? 0;
        }
    }

    /// <summary>Evaluates <c>| location | update, delete |</c> on a copy. The node's parts are in that order.</summary>
    private object? ApplyTransform(JsonataNode node, object? value, JsonataScope scope)
    {
        var copy = JsonataValues.Copy(value);
        foreach (var target in JsonataValues.ListOf(Evaluate(node.Parts[0], copy, scope)).OfType<ValueMap>())
        {
            var change = Evaluate(node.Parts[1], target, scope);
            var members = change == Nothing ? [] : change as ValueMap;
            if (members is null)
            {
                throw new JsonataException("What a transform changes is no object.");
            }

            foreach (var (name, member) in members)
            {
                // Copy the new value. It may contain the object that is being changed, which would create a cycle.
                target[name] = JsonataValues.Copy(member);
            }

            foreach (var name in node.Parts.Count > 2
                ? JsonataValues.ListOf(Evaluate(node.Parts[2], target, scope))
                : [])
            {
                target.Remove(name as string ?? throw new JsonataException("What a transform deletes is no name."));
            }
        }

        return copy;
    }

    private JsonataFunction ResolveCalledFunction(JsonataNode call, object? input, JsonataScope scope) =>
        Evaluate(call.Parts[0], input, scope) as JsonataFunction
        ?? throw new JsonataException(
            $"There is no function '{(call.Parts[0].Kind == JsonataKind.Variable ? "$" : "")}{call.Parts[0].Text}'.");

    private static JsonataFunction BindPartialArguments(JsonataFunction function, IReadOnlyList<object?> boundArguments)
    {
        var placeholders = Enumerable.Range(0, boundArguments.Count)
            .Where(position => boundArguments[position] is JsonataNode)
            .ToList();
        return new JsonataFunction(placeholders.Count, remainingArguments =>
        {
            var arguments = boundArguments.ToArray();
            for (var i = 0; i < placeholders.Count; i++)
            {
                arguments[placeholders[i]] = i < remainingArguments.Count ? remainingArguments[i] : Nothing;
            }

            return function.Apply(arguments);
        });
    }

    private object? ApplyOperator(JsonataNode node, object? input, JsonataScope scope)
    {
        // In "x ~> f(y)", x is evaluated below as an argument of the call, so it must not be evaluated here too.
        var left = node.Text == "~>" && node.Parts[1].Kind == JsonataKind.Call
            ? null
            : Evaluate(node.Parts[0], input, scope);
        switch (node.Text)
        {
            case "and":
                return JsonataValues.IsTrue(left) && JsonataValues.IsTrue(Evaluate(node.Parts[1], input, scope));
            case "or":
                return JsonataValues.IsTrue(left) || JsonataValues.IsTrue(Evaluate(node.Parts[1], input, scope));
            case "?:":
                return JsonataValues.IsTrue(left) ? left : Evaluate(node.Parts[1], input, scope);
            case "??":
                return left != Nothing ? left : Evaluate(node.Parts[1], input, scope);
            case "~>" when node.Parts[1].Kind == JsonataKind.Call:
                // The left operand becomes the call's first argument.
                return Evaluate(
                    node.Parts[1] with
                    {
                        Parts = [node.Parts[1].Parts[0], node.Parts[0], .. node.Parts[1].Parts.Skip(1)],
                    },
                    input,
                    scope);
            case "~>":
                var function = Evaluate(node.Parts[1], input, scope) as JsonataFunction
                    ?? throw new JsonataException("Behind '~>' stands no function.");
                if (left is JsonataFunction first)
                {
                    return new JsonataFunction(first.Takes, arguments => function.Apply([first.Apply(arguments)]));
                }

                return function.Apply([left]);
            default:
                return JsonataOperators.Apply(node.Text, left, Evaluate(node.Parts[1], input, scope));
        }
    }
}
