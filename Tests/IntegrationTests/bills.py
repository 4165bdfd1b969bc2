"""Writes daily trade bills as WeChat Pay and Alipay do. The trades are made up."""

import gzip
import zipfile
from collections.abc import Iterable, Iterator
from decimal import Decimal
from pathlib import Path
from typing import NamedTuple


class Line(NamedTuple):
    transaction: str
    fen: int
    refund: str = ""
    product: str = "茶壶"
    # The part of `fen` that the merchant's own unfunded coupon covers.
    coupon: int = 0

    @property
    def fee(self) -> int:
        return (self.fen - self.coupon) * 6 // 1000 * (-1 if self.refund else 1)


def yuan(fen: int) -> str:
    return f"{Decimal(fen).scaleb(-2):.2f}"


def wechat(day: str, lines: Iterable[Line]) -> Iterator[str]:
    def row(*cells: object) -> str:
        return ",".join(f"`{cell}" for cell in cells) + "\r\n"
    yield ("\ufeff交易时间,公众账号ID,商户号,特约商户号,设备号,微信订单号,商户订单号,用户标识,"
           "交易类型,交易状态,付款银行,货币种类,应结订单金额,代金券金额,微信退款单号,商户退款单号,"
           "退款金额,充值券退款金额,退款类型,退款状态,商品名称,商户数据包,手续费,费率,订单金额,"
           "申请退款金额,费率备注\r\n")
    count = payments = refunds = fees = income = expense = 0
    for count, line in enumerate(lines, 1):
        paid, back = (0, line.fen) if line.refund else (line.fen, 0)
        payments, refunds, fees = payments + paid, refunds + back, fees + line.fee
        got, gave = (0, back - line.coupon) if back else (paid - line.coupon, 0)
        income, expense = income + got, expense + gave
        yield row(f"{day} 10:00:00", "wx01", 1900000001, 0, "", line.transaction, f"p{count}",
                  "oUser", "NATIVE", "REFUND" if back else "SUCCESS", "OTHERS", "CNY", yuan(got),
                  yuan(paid - got), count if back else 0, line.refund or 0, yuan(gave), "0.00",
                  "ORIGINAL" if back else "", "SUCCESS" if back else "", line.product, "",
                  yuan(line.fee) + "000", "0.60%", yuan(paid), yuan(back), "")
    yield ("总交易单数,应结订单总金额,退款总金额,充值券退款总金额,手续费总金额,订单总金额,"
           "申请退款总金额\r\n")
    yield row(count, *map(yuan, (income, expense, 0, fees, payments, refunds)))


def alipay(day: str, lines: Iterable[Line]) -> Iterator[str]:
    year, month, number = day.split("-")
    yield ("#支付宝业务明细查询\r\n#账号：[20880000000000010156]\r\n"
           f"#起始日期：[{year}年{month}月{number}日 00:00:00]\r\n#-----业务明细列表-----\r\n"
           "支付宝交易号,商户订单号,业务类型,商品名称,创建时间,完成时间,门店编号,门店名称,操作员,"
           "终端号,对方账户,订单金额（元）,商家实收（元）,支付宝红包（元）,集分宝（元）,"
           "支付宝优惠（元）,商家优惠（元）,券核销金额（元）,券名称,商家红包消费金额（元）,"
           "卡消费金额（元）,退款批次号/请求号,服务费（元）,分润（元）,备注\r\n")
    totals = {"交易": (0, 0), "退款": (0, 0)}
    for line in lines:
        kind, fen = ("退款", -line.fen) if line.refund else ("交易", line.fen)
        net = fen + line.coupon if line.refund else fen - line.coupon
        totals[kind] = (totals[kind][0] + 1, totals[kind][1] + net)
        yield (f"{line.transaction}\t,p1\t,{kind}\t,{line.product},{day} 10:00:00,{day} 10:00:05,"
               f"\t,\t,\t,\t,*安(138****0000)\t,{yuan(fen)},{yuan(net)},0.00,0.00,0.00,"
               f"{yuan(fen - net)},0.00,,0.00,0.00,{line.refund}\t,{yuan(-line.fee)},0.00,\r\n")
    yield "#-----业务明细列表结束-----\r\n"
    for kind, (count, fen) in totals.items():
        yield f"#{kind}合计：{count}笔，商家实收共{yuan(fen)}元，商家优惠共0.00元\r\n"


def funds(provider: str, day: str, lines: list[tuple[str, int, bool]]) -> str:
    """An account's bill. A line is the merchant's id, the fen that came in, and if it is a fee."""
    ins, outs = ([abs(fen) for _, fen, _ in lines if fen * sign > 0] for sign in (1, -1))
    if provider == "wechat":
        rows = ["记账时间,微信支付业务单号,资金流水单号,业务名称,业务类型,收支类型,收支金额(元),"
                "账户结余(元),资金变更提交申请人,备注,业务凭证号"]
        rows += [f"`{day} 10:00:00,`1,`2,`转账,`{'扣除手续费' if is_fee else '商家转账'},"
                 f"`{'收入' if fen > 0 else '支出'},`{yuan(abs(fen))},`9.00,`system,`提现,三月,"
                 f"`{name}"
                 for name, fen, is_fee in lines]
        rows += ["资金流水总笔数,收入笔数,收入金额,支出笔数,支出金额",
                 f"`{len(lines)}.0,`{len(ins)}.0,`{yuan(sum(ins))},"
                 f"`{len(outs)}.0,`{yuan(sum(outs))}"]
    else:
        rows = ["#支付宝账务明细查询",
                "账务流水号,业务流水号,商户订单号,商品名称,发生时间,对方账号,"
                "收入金额（+元）,支出金额（-元）,账户余额（元）,交易渠道,业务类型,备注"]
        rows += [f"1\t,2\t,{name}\t,提现,三月,{day} 10:00:00,*安\t,{yuan(max(fen, 0))},"
                 f"{yuan(min(fen, 0))},9.00,支付宝,{'收费' if is_fee else '转账'},"
                 for name, fen, is_fee in lines]
        rows += [f"#支出合计：{len(outs)}笔，共{yuan(-sum(outs))}元",
                 f"#收入合计：{len(ins)}笔，共{yuan(sum(ins))}元"]
    return "\r\n".join(rows) + "\r\n"


def download(provider: str, day: str, lines: Iterable[Line], path: Path) -> Path:
    """Writes the file that a provider gives: gzip of UTF-8, or a zip of two files in GBK."""
    if provider == "wechat":
        with gzip.open(path, "wt", compresslevel=1, encoding="utf-8", newline="") as file:
            file.writelines(wechat(day, lines))
        return path
    with zipfile.ZipFile(path, "w", zipfile.ZIP_DEFLATED, compresslevel=1) as archive:
        archive.writestr("业务明细(汇总).csv", "#支付宝业务汇总查询\r\n门店编号\r\n".encode("gbk"))
        with archive.open("业务明细.csv", "w") as member:
            member.writelines(text.encode("gbk") for text in alipay(day, lines))
    return path
