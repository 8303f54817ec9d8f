using Milena.Sql.Analysis;
using Milena.Sql.Functions;
using Milena.Sql.Parsing;
using Milena.Sql.PullQueries;

namespace Milena.Sql.Columns;

/// <summary>Evaluates an expression for all rows of a batch, without side effects.</summary>
/// <returns>
/// The result, which may be one of the batch's own columns. Null if the batch must be evaluated row by row, for example
/// because the expression fails for a row.
/// </returns>
internal delegate ColumnVector? VectorFunction(ColumnBatch batch);

/// <summary>
/// Compiles already validated expressions into functions over column batches. Use it only after the statement's
/// parameters are bound.
/// </summary>
/// <remarks>
/// Types, casts and constants come from the dialect's compiler. An expression without a kernel, or whose kernel
/// declines a batch, is evaluated by <see cref="BoxedFunction"/>.
/// </remarks>
internal sealed class VectorCompiler(Scope scope, FunctionCatalog functions)
{
    /// <summary>
    /// The maximum number of nodes in an expression that uses <see cref="Kernels"/>. Each node needs a buffer, and is
    /// compiled again for each of its ancestors.
    /// </summary>
    private const int MaxKernelParts = 48;

    /// <summary>
    /// An expression with more nodes than this is evaluated row by row, so that it is compiled only once.
    /// </summary>
    private const int MaxParts = 500;

    /// <summary>An IN list of at most this many integers is rewritten to a chain of ORs.</summary>
    private const int MaxExpandedInValues = 8;

    private readonly IExpressionCompiler _compiler = functions.CreateCompiler(scope);

    private bool HasThreeValuedLogic => functions.Dialect.Rules.HasThreeValuedLogic;

    public VectorFunction Compile(Expression expression)
    {
        if (expression is ColumnReference reference)
        {
            var index = scope.Find(reference);
            var layout = GetLayout(scope.Columns[index].Type);
            return batch => batch.Columns[index] ?? batch.CreateConstant(null, layout);
        }

        if (expression.All.Skip(MaxParts).Any() || !IsPure(expression))
        {
            return _ => null;
        }

        var compiled = _compiler.Compile(expression);
        int[] columns = [.. Names.GetColumnReferences(expression).Select(scope.Find).Distinct()];
        if (columns.Length == 0)
        {
            return CompileConstant(compiled);
        }

        VectorFunction boxed = new BoxedFunction(compiled, columns, GetLayout(compiled.Type)).Evaluate;
        var isTooLargeForKernels = expression.All.Skip(MaxKernelParts).Any();
        if (isTooLargeForKernels || FindKernel(expression, compiled.Type) is not { } kernel)
        {
            return boxed;
        }

        return batch => kernel(batch) ?? boxed(batch);
    }

    private static bool IsExact(SqlType? type) =>
        type is DecimalType || type == SqlType.Integer || type == SqlType.Bigint;

    private static bool IsTime(SqlType? type) =>
        type == SqlType.Timestamp || type == SqlType.Date || type == SqlType.Time;

    private static VectorFunction ApplyKernel(
        VectorFunction operand, Func<ColumnVector, ColumnBatch, ColumnVector?> kernel) =>
        batch => operand(batch) is { } values ? kernel(values, batch) : null;

    private static VectorFunction ApplyKernel(
        VectorFunction left,
        VectorFunction right,
        Func<ColumnVector, ColumnVector, ColumnBatch, ColumnVector?> kernel) =>
        batch => left(batch) is { } first && right(batch) is { } second ? kernel(first, second, batch) : null;

    private Layout GetLayout(SqlType? type) => Layout.Of(type, functions.Dialect);

    /// <summary>
    /// Whether the value depends only on the row, so that it may be computed early, again, or once for equal rows.
    /// </summary>
    private bool IsPure(Expression expression)
    {
        if (!functions.Dialect.Rules.MarksConstants)
        {
            return expression.All.All(
                part => part is Literal or ColumnReference or Unary or Binary or Between or In or Like or IsNull
                    or Case or Cast
                    or Field or Subscript);
        }

        // Only the dialect knows which functions are volatile. Replace each column with a constant placeholder: the
        // expression then compiles to a constant only if it calls no volatile function.
        try
        {
            return !expression.All.Any(part => part is Computed or Lambda)
                && _compiler.Compile(expression.ReplaceColumns(AsConstant)).IsConstant;
        }
        catch (SqlException e) when (e.State != SqlError.OutOfMemory)
        {
            // The dialect has evaluated a column's placeholder, and rejected its null value.
            return false;
        }

        Expression? AsConstant(Expression part)
        {
            if (part is not ColumnReference column)
            {
                return null;
            }

            return new Computed(
                column.Name,
                [],
                _ => new Compiled(scope.Columns[scope.Find(column)].Type, _ => null) { IsConstant = true });
        }
    }

    private VectorFunction CompileConstant(Compiled constant)
    {
        // A constant is not evaluated before a row needs it.
        var evaluation = new Lazy<(bool IsKnown, object? Value)>(
            () => (BoxedFunction.TryEvaluate(constant, [null], out var value), value));
        var layout = GetLayout(constant.Type);
        return batch => evaluation.Value.IsKnown ? batch.CreateConstant(evaluation.Value.Value, layout) : null;
    }

    private VectorFunction? FindKernel(Expression expression, SqlType? type) => expression switch
    {
        Binary { Operator: "AND" or "OR" } logical => CompileAndOr(logical),
        Binary { Operator: "=" or "<>" or "<" or "<=" or ">" or ">=" } comparison => CompileComparison(comparison),
        Binary { Operator: "+" or "-" or "*" or "/" or "%" } arithmetic
            when type is { IsNumber: true } =>
            CompileArithmetic(arithmetic, type),
        Unary { Operator: "NOT" } not => ApplyKernel(Compile(not.Operand), Kernels.Not),
        Unary { Operator: "IS NOT NULL", Operand: ColumnReference column } =>
            ApplyKernel(ApplyKernel(Compile(column), Kernels.IsNull), Kernels.Not),
        IsNull { Value: ColumnReference column } => ApplyKernel(Compile(column), Kernels.IsNull),
        Between between => Compile(
            new Binary(
                "AND", new Binary(">=", between.Value, between.Low), new Binary("<=", between.Value, between.High))),
        In { Value: ColumnReference column, Values.Count: > 0 and <= MaxExpandedInValues } @in =>
            CompileIn(column, @in.Values),
        Case { Value: null } @case when GetLayout(type).Kind != ValueKind.Object => CompileCase(@case, type!),
        _ => null,
    };

    /// <summary>
    /// Turns null results into false in ksqlDB's dialect, where comparisons, AND and OR are never null.
    /// </summary>
    private VectorFunction ApplyNullLogic(VectorFunction flags) =>
        HasThreeValuedLogic ? flags : ApplyKernel(flags, Kernels.IsTrue);

    private VectorFunction CompileAndOr(Binary logical)
    {
        var isOr = logical.Operator == "OR";
        var left = Compile(logical.Left);
        var right = Compile(logical.Right);
        return ApplyNullLogic(
            ApplyKernel(left, right, (first, second, batch) => Kernels.CombineFlags(isOr, first, second, batch)));
    }

    private VectorFunction? CompileIn(ColumnReference column, IReadOnlyList<Expression> values)
    {
        if (!IsExact(_compiler.Compile(column).Type) || !values.All(value => value is Literal { Value: int or long }))
        {
            return null;
        }

        var equalities = values.Select(value => new Binary("=", column, value));
        return Compile(equalities.Aggregate((left, right) => new Binary("OR", left, right)));
    }

    private VectorFunction? CompileComparison(Binary comparison)
    {
        if (!HasThreeValuedLogic)
        {
            comparison = Comparisons.ParseTimeLiterals(comparison);
        }

        if (CompileOperands(comparison, isComparison: true) is not { } operands)
        {
            return null;
        }

        var (left, right) = operands;
        var sign = comparison.Operator;
        return ApplyNullLogic(
            ApplyKernel(left, right, (first, second, batch) => Kernels.Compare(sign, first, second, batch)));
    }

    private VectorFunction? CompileArithmetic(Binary arithmetic, SqlType type)
    {
        var sign = arithmetic.Operator[0];
        var isDoubleModulo = type == SqlType.Double && sign == '%';
        if (isDoubleModulo || CompileOperands(arithmetic, isComparison: false) is not { } operands)
        {
            return null;
        }

        var (left, right) = operands;
        var kind = type is DecimalType ? ValueKind.Decimal : GetLayout(type).Kind;
        if (kind == ValueKind.Double)
        {
            return ApplyKernel(
                left, right, (first, second, batch) => Kernels.CalculateDoubles(sign, first, second, batch));
        }

        return ApplyKernel(left, right, (first, second, batch) => Kernels.Calculate(sign, first, second, kind, batch));
    }

    /// <returns>Null if the kernels cannot reproduce the casts that the dialect applies to the operands.</returns>
    private (VectorFunction, VectorFunction)? CompileOperands(Binary binary, bool isComparison)
    {
        var left = _compiler.Compile(binary.Left);
        var right = _compiler.Compile(binary.Right);
        if (!isComparison
            && Array.Exists([left, right], operand => !operand.IsUntyped && operand.Type is not { IsNumber: true }))
        {
            return null;
        }

        var hasKsqlTimeLiteral = !HasThreeValuedLogic && IsTime(left.Type) && binary.Right is Literal { Value: string };
        var casts = hasKsqlTimeLiteral ? (left, right.As(left.Type!)) : functions.Dialect.AsHashKeys(left, right);
        if (casts is null)
        {
            return null;
        }

        var (leftCast, rightCast) = casts.Value;
        if (leftCast.Type is not DecimalType && GetLayout(leftCast.Type).Kind == ValueKind.Object)
        {
            return null;
        }

        if (CompileOperand(binary.Left, left, leftCast, isComparison) is not { } first
            || CompileOperand(binary.Right, right, rightCast, isComparison) is not { } second)
        {
            return null;
        }

        return (first, second);
    }

    private VectorFunction? CompileOperand(Expression expression, Compiled original, Compiled cast, bool isComparison)
    {
        var areBothExact = IsExact(original.Type) && IsExact(cast.Type);
        if (original.Type == cast.Type || areBothExact)
        {
            return Compile(expression);
        }

        if (Names.GetColumnReferences(expression).Count > 0)
        {
            var isIntegerToDouble = cast.Type == SqlType.Double && GetLayout(original.Type).IsInteger;
            return isIntegerToDouble ? ApplyKernel(Compile(expression), Kernels.ToDoubles) : null;
        }

        // ksqlDB's dialect compares a DECIMAL with a DOUBLE by their decimal digits. Comparing them as doubles gives
        // the same result only if the DECIMAL converts to DOUBLE without loss.
        var comparesDigits = !HasThreeValuedLogic && isComparison && original.Type is DecimalType;
        if (comparesDigits && !IsLosslessCastToDouble(original, cast))
        {
            return null;
        }

        return CompileConstant(cast);
    }

    private static bool IsLosslessCastToDouble(Compiled constant, Compiled cast)
    {
        if (!BoxedFunction.TryEvaluate(constant, [null], out var digits)
            || !BoxedFunction.TryEvaluate(cast, [null], out var value))
        {
            return false;
        }

        return value is double number && double.IsFinite(number) && Decimals.Compare(Decimals.Of(number), digits!) == 0;
    }

    private VectorFunction? CompileCase(Case @case, SqlType type)
    {
        var results = @case.Cases.Select(entry => entry.Then).Append(@case.Else).OfType<Expression>();
        if (results.Any(result => _compiler.Compile(result).Type != type))
        {
            return null;
        }

        // Build from the last branch to the first: each branch falls back to those after it.
        var laterBranches = @case.Else is null ? null : Compile(@case.Else);
        foreach (var entry in @case.Cases.Reverse())
        {
            var otherwise = laterBranches;
            laterBranches = ApplyKernel(Compile(entry.When), Compile(entry.Then), (condition, then, batch) =>
            {
                var other = otherwise is null ? batch.CreateConstant(null, then.Layout) : otherwise(batch);
                if (other is null || condition.Layout != Layout.Boolean)
                {
                    return null;
                }

                var canMixCodes = then.Layout == other.Layout && then.Layout.Kind != ValueKind.Object;
                return canMixCodes ? Kernels.Choose(condition, then, other, batch) : null;
            });
        }

        return laterBranches;
    }
}
