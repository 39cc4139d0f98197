//! Reads the Cross Industry Invoice of ZUGFeRD 1, ZUGFeRD 2 and Factur-X.
//!
//! The versions use different namespaces and name prefixes, so elements are matched by the suffix of their local name.

use super::Attachment;
use crate::{
    date::Date,
    money::Money,
    receipt::{self, Doubt, Field, ITEMS_MAX, Item, Receipt, Subject, value},
    settings::currency_code,
};
use roxmltree::{Document, Node, ParsingOptions};

/// UNTDID 1001 codes for credit notes, whose positive amounts are refunds.
const CREDIT_NOTES: [&str; 8] = ["81", "83", "261", "262", "296", "308", "381", "396"];
const NODES_MAX: u32 = 500_000;
/// Nesting limit for the recursive parser. Real invoices are about ten elements deep.
const DEPTH_MAX: usize = 64;

/// Parses the invoice in `file`, or returns `None` for other XML. Error messages are worded to follow "the XML".
pub(super) fn read(file: &Attachment) -> Result<Option<Receipt>, String> {
    if !file.text.contains("CrossIndustry") && !file.text.contains("ExchangedDocument") {
        return Ok(None);
    }
    if is_too_deep(&file.text) {
        return Err(format!("is more than {DEPTH_MAX} elements deep"));
    }
    let options = ParsingOptions { nodes_limit: NODES_MAX, ..ParsingOptions::default() };
    let document = Document::parse_with_options(file.text.trim_start(), options)
        .map_err(|error| format!("is damaged ({})", receipt::name(&error.to_string())))?;
    let invoice = Invoice { file: receipt::name(&file.name) }.read(document.root_element());
    invoice.map(Some).ok_or_else(|| "lacks seller, date, total or currency".into())
}

fn is_too_deep(text: &str) -> bool {
    let mut depth = 0_usize;
    text.split('<').skip(1).any(|tag| {
        let is_empty = tag.split('>').next().is_some_and(|tag| tag.ends_with('/'));
        if tag.starts_with('/') {
            depth = depth.saturating_sub(1);
        } else if !is_empty && !tag.starts_with(['?', '!']) {
            depth += 1;
        }
        depth > DEPTH_MAX
    })
}

struct Invoice {
    file: String,
}

impl Invoice {
    fn read(&self, root: Node) -> Option<Receipt> {
        let head = find(root, "ExchangedDocument")?;
        let trade = find(root, "TradeTransaction")?;
        let sums = find(trade, "TradeSettlement/MonetarySummation")?;
        let currency = find(trade, "TradeSettlement/InvoiceCurrencyCode")?;
        let currency = self.field(currency, |text| currency_code(text).ok())?;
        let name = |node| self.field(node, |text| Some(receipt::name(text)));
        // An invoice in a foreign currency has its sums in both currencies.
        let sum = |name| {
            let is_own =
                |node: &Node| node.attribute("currencyID").is_none_or(|c| c == currency.value);
            self.money(children(sums, name).find(is_own)?)
        };
        let total = sum("GrandTotalAmount")?;
        let kind = find(head, "TypeCode").and_then(|node| node.text()).unwrap_or_default();
        let is_credit = CREDIT_NOTES.contains(&kind.trim()) && total.value > Money::ZERO;
        let signed = |field: Field<Money>| Field {
            value: if is_credit { -field.value } else { field.value },
            ..field
        };
        let item = |line| {
            let amount = find(line, "TradeSettlement/MonetarySummation/LineTotalAmount")?;
            let Field { value: amount, source } = signed(self.money(amount)?);
            Some(Item { name: name(find(line, "TradeProduct/Name")?)?.value, amount, source })
        };
        let (total, tax) = (signed(total), sum("TaxTotalAmount").map(signed));
        let gross = sum("TaxBasisTotalAmount").map(signed).zip(value(&tax));
        let gross = gross.map(|(net, tax)| net.value + tax);
        let doubt = gross.filter(|gross| !gross.is_near(total.value, 5)).map(|gross| {
            Doubt::new(Subject::Total, format!("net amount and tax of the XML add up to {gross}"))
                .between([total.value, gross])
        });
        let issued = find(head, "IssueDateTime")?;
        Some(Receipt {
            merchant: Some(name(find(trade, "TradeAgreement/SellerTradeParty/Name")?)?),
            date: Some(self.field(issued.first_element_child().unwrap_or(issued), date)?),
            number: find(head, "ID").and_then(name),
            items: children(trade, "TradeLineItem").filter_map(item).take(ITEMS_MAX).collect(),
            total: Some(total),
            tax,
            currency: Some(currency),
            needs_review: doubt.into_iter().collect(),
            ..Receipt::default()
        })
    }

    fn money(&self, node: Node) -> Option<Field<Money>> {
        self.field(node, |text| text.trim_start_matches('+').parse().ok())
    }

    fn field<T>(&self, node: Node, parse: impl Fn(&str) -> Option<T>) -> Option<Field<T>> {
        let text = node.text()?.trim();
        let element = receipt::name(&format!("<{}>{text}", node.tag_name().name()));
        Some(Field::given_by(&format!("{}: {element}", self.file), parse(text)?))
    }
}

fn children<'a>(node: Node<'a, 'a>, ending: &str) -> impl Iterator<Item = Node<'a, 'a>> {
    node.children().filter(move |child| child.tag_name().name().ends_with(ending))
}

fn find<'a>(node: Node<'a, 'a>, path: &str) -> Option<Node<'a, 'a>> {
    path.split('/').try_fold(node, |node, ending| children(node, ending).next())
}

fn date(text: &str) -> Option<Date> {
    let digits = text.replace('-', "");
    let part = |range| digits.get(range).and_then(|part: &str| part.parse().ok());
    Date::new(part(0..4)?, part(4..6)?, part(6..8)?)
}
